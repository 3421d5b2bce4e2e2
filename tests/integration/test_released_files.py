#!/usr/bin/env python3
"""Real nodes open what releases have stored (tests/releases/record.py), also after they have rewritten it."""

import json
import pathlib
import shutil

from harness import ClusterCase, main
from harness.clock import FakeClock

releases = pathlib.Path(__file__).resolve().parents[1] / "releases"


def facts_of(folder):
    return json.loads((folder / "facts.json").read_text(encoding="utf-8"))


class ReleasedFiles(ClusterCase):
    def parts(self, pattern):
        found = sorted(releases.glob(pattern))
        self.assertTrue(found)
        return found

    def starts(self, folder, stopped_s, **settings):
        """Yields a node on a copy of the folder, and then a second one, which reads what the first has saved."""
        state = self.directory / "state"
        shutil.rmtree(state, ignore_errors=True)
        state.mkdir()
        for file in (*folder.glob("*.counts"), *folder.glob("*.xds")):
            shutil.copy(file, state)
        clock = FakeClock(self)
        clock.set(stopped_s + 2)
        for _ in range(2):
            node = self.node(1, **clock.node_settings(), cluster="starling", state_dir=state, **settings)
            clock.clean_up_after([node])
            yield node.wait_ready()
            node.terminate()

    def left(self, node, **keys):
        return int(node.check(hits=0, **keys).headers["X-RateLimit-Remaining"])

    def test_a_bill_survives_the_rewrite_of_its_file(self):
        for facts in self.parts("*/facts"):
            stopped_ms = int(facts.read_text(encoding="ascii").split("stopped_ms")[1])
            for node in self.starts(facts.parent, stopped_ms / 1000, config=facts.with_name("rules.yaml")):
                billed = [row["used"] for row in node.get("/v1/usage").json()["rows"]]
                self.assertLessEqual({7, 4, 30}, set(billed), facts)
                self.assertEqual([self.left(node, plan=name) for name in ("a", "corrected")], [93, 96], facts)

    def test_rules_by_xds_and_their_counts_go_on_without_a_server(self):
        settings = {"xds_server": f"http://{self.subnet.host(200)}:18001", "xds_timeout": "0s"}
        for folder in self.parts("*/xds"):
            for node in self.starts(folder, facts_of(folder)["stopped_s"], **settings):
                self.assertEqual(node.status()["xds"]["version"], "7", folder)
                callers = ({"user": "a"}, {"tenant": "acme"})
                self.assertEqual([self.left(node, domain="shop", **each) for each in callers], [5, 5], folder)

    def test_a_key_file_has_the_same_keys(self):
        for number, folder in enumerate(self.parts("*/keys"), start=1):
            file = self.rules((folder / "keys").read_text(encoding="ascii"), "keys")
            pathlib.Path(file).chmod(0o600)
            keys = self.node(number, cluster="starling", key_file=file).wait_ready().status()["keys"]
            self.assertEqual((keys["ids"], keys["plain"]), (facts_of(folder)["ids"], "accepted"))


if __name__ == "__main__":
    main()
