"""Five nodes for a test that breaks something, and all the places where they tell an operator about it.

With STARLING_BREAKAGES=DIR each fault stays for a minute, and DIR gets what the nodes say after 5 s, after 60 s and at the end.
"""

import contextlib
import ctypes
import json
import os
import pathlib
import re
import threading
import time

from launch.waiting import wait_equal, wait_until

from .namespaces import NetworkCase, service

libc = ctypes.CDLL(None, use_errno=True)
deadline_s = 45


def checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def to_do(items):
    return [item["code"] for item in items if item["kind"] == "to_do"]


@contextlib.contextmanager
def repeating(action, seconds_max=180):
    """Calls `action` again and again in a thread."""
    ending, ends = threading.Event(), time.monotonic() + seconds_max

    def run():
        while not ending.is_set() and time.monotonic() < ends:
            action()

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    try:
        yield
    finally:
        ending.set()
        thread.join()


class Mounts:
    """For a `ClusterCase` that runs as root."""

    def mount(self, name, kind, options):
        """A file system that only this test and the nodes that it starts from now on can see."""
        new_namespace, private_tree, detach = 0x20000, 0x44000, 2
        if not hasattr(self, "_has_mounts"):
            self._has_mounts = True
            checked(libc.unshare(new_namespace))
            checked(libc.mount(None, b"/", None, private_tree, None))
        path = self.directory / name
        path.mkdir(exist_ok=True)
        checked(libc.mount(b"test", bytes(path), kind.encode(), 0, options.encode()))
        self.addCleanup(libc.umount2, bytes(path), detach)
        return path


class BreakageCase(Mounts, NetworkCase):
    """`self.n1` stays as it is; `self.n3` is the one to break."""

    holds = True  # False: the fault is over before the test looks, or has been held already

    def five_nodes(self, **settings):
        self.settings = {"config": self.one_rule(100, "10s"), "log_level": "info", "resolve_interval": "1s", **settings}
        self.nodes = self.cluster_by_name(**self.settings)
        self.n1, self.n3 = self.nodes[0], self.nodes[2]
        self.hosts = [node.address for node in self.nodes]

    def restart_n3(self, **settings):
        if self.n3.running():
            self.n3.terminate()
        usual = {"neighborhood_host": service + ".", "dns_servers": self.dns().server, "bind": "*", **self.settings}
        self.n3 = self.nodes[2] = self.node(3, **{**usual, **settings}).wait_live()

    def key_file(self, name):
        path = self.rules(self.starling("keygen").stdout, name)
        os.chmod(path, 0o600)
        return path

    def told(self, node):
        """The codes of the things to do, by the place that tells them."""
        nodes = json.loads(self.starling("--server", node.address, "nodes", "-o", "json").stdout)["nodes"]
        metrics = node.get("/metrics").body.decode()
        return {"status": to_do(node.status()["advice_items"]), "nodes": nodes[0]["to_do"],
                "page": to_do(node.get("/v1/page").json()["advice"]),
                "metrics": re.findall(r'^starling_advice{code="(\w+)",kind="to_do"} 1', metrics, re.MULTILINE)}

    def text(self, node, code):
        return " ".join(item["text"] for item in node.status()["advice_items"] if item["code"] == code)

    def says(self, node, code, words="", logs=True):
        """This is the one thing to do on the node, everywhere."""
        self._hold()
        self._wait_told(node, [code])
        wait_equal(f"the text of {code}", lambda: words in self.text(node, code) or self.text(node, code), True, deadline_s)
        self.assertEqual(self.starling("status", "--strict", "--server", node.address).returncode, 3)
        self.assertEqual(json.loads(self.starling("doctor", "--server", node.address, "-o", "json").stdout)["next"]["code"], code)
        if logs:
            wait_until(f"{code} in the log of {node.name}", lambda: re.search(f"warn +to do: .* code={code}", node.log()))

    def says_nothing(self, node):
        self._hold()
        self._wait_told(node, [])

    def all_is_well(self):
        mended = time.monotonic()
        self.wait_together(self.nodes)
        for node in self.nodes:
            self._wait_told(node, [])
            wait_equal("the codes that the log has not ended", lambda node=node: self._open_in_log(node), [])
        self._record(f"{time.monotonic() - mended:.0f} s after the repair")

    def _open_in_log(self, node):
        last = {code: what for what, code in re.findall(r" (to do:|no longer to do).* code=(\w+)", node.log())}
        return [code for code, what in last.items() if what == "to do:"]

    def _wait_told(self, node, codes):
        everywhere = dict.fromkeys(("status", "nodes", "page", "metrics"), codes)
        wait_equal(f"what is to do on {node.name}", lambda: to_do(node.status()["advice_items"]), codes, deadline_s)
        wait_equal(f"what {node.name} tells", lambda: self.told(node), everywhere)

    def _hold(self):
        if "STARLING_BREAKAGES" not in os.environ or not self.holds:
            return
        self.holds, broken_at = False, time.monotonic()
        for seconds in (5, 60):
            time.sleep(max(0, broken_at + seconds - time.monotonic()))
            self._record(f"after {seconds} s")

    def _record(self, when):
        if "STARLING_BREAKAGES" not in os.environ:
            return
        with pathlib.Path(os.environ["STARLING_BREAKAGES"], self._testMethodName + ".txt").open("a", encoding="utf-8") as out:
            for node in (self.n3, self.n1):
                if node.running():
                    print(f"{when}, {node.name}:", {**self.told(node), "log": self._open_in_log(node)}, file=out)
                    out.writelines(f"    {item['kind']} {item['code']}: {item['text']}\n" for item in node.status()["advice_items"])
