#!/usr/bin/env python3
"""Support looks callers up in a real Chromium, through the nginx block of the manual, and reads what their checks get."""

import re

from gateways import main, need, wait_until
from gateways.printed import printed
from harness import HTTP_PORT, request, skip
from test_published_page import PublishingCase, heading

try:
    from browser import Browser, chromedriver, chromium
except ImportError:
    skip("expected selenium, found none; run scripts/interop --install --only page")
if chromium is None or chromedriver is None:
    skip("no chromium or chromedriver in PATH; Debian's packages chromium and chromium-driver bring them")

rules = """rules:
  - {name: api, match: {user: "*"}, limits: [{requests: 5, per: 1h}], algorithm: rolling_window, ignoring: [{user: tester}]}
  - {name: all-users, match: {user: "*"}, by: [], limits: [{requests: 1000, per: 1h}]}
  - {name: bucket, match: {app: "*"}, limits: [{requests: 1, per: 1h, burst: 5}]}
  - {name: paced, match: {job: "*"}, limits: [{requests: 1, per: 5m, burst: 1, delay: 5m}]}
  - {name: sliding, match: {team: "*"}, limits: [{requests: 3, per: 1d}], algorithm: sliding_window}
  - {name: codes, match: {phone: "*"}, limits: [{requests: 3, per: 1h}], algorithm: rolling_window}
  - {name: pool, match: {model: "*"}, at_once: 2, lease: 10m, queue: 30s}
  - {name: door, match: {account: "*", path: /login}, limits: [{requests: 1, per: 1h, burst: 1}], count_statuses: [401], ban: 2h}
"""
unit_seconds = {"d": 86_400, "h": 3600, "min": 60, "s": 1}
can_wait = {"starling-wait": "300s"}


class Lookup(PublishingCase):
    @classmethod
    def setUpClass(cls):
        cls.page = Browser()
        cls.addClassCleanup(cls.page.close)

    def setUp(self):
        super().setUp()
        self.publish(printed("securing", heading, "nginx"), rules=rules)
        self.page.driver.get(f"http://reader:secret@{self.subnet.host(2)}:8000/")
        self.addCleanup(self.page.driver.get, "about:blank")
        self.page.wait_text("#pulse", "live")

    def do(self, command):
        done = self.starling(*command.split(), "--server", self.behind.address)
        self.assertEqual(done.returncode, 0, done.stderr)

    def verdict(self):
        self.page.wait_text("#lookup-note", "Asked at")
        return self.page.text("#lookup-verdict")

    def look_up(self, typed):
        self.page.find("#lookup-caller").clear()
        self.page.find("#lookup-caller").send_keys(typed + "\n")
        return self.verdict()

    def assert_denied_like_the_check(self, look_up, **keys):
        """The lookup lies between two checks, so its time must lie between theirs."""
        before = self.behind.check(**keys)
        said = look_up()
        after = self.behind.check(**keys)
        self.assertEqual((before.status, after.status), (429, 429))
        rule, reason = after.headers["Starling-Rule"], after.headers["Starling-Reason"]
        self.assertIn(f"Next request: denied by rule {rule} ({reason}); retry in ", said)

        # The page shows the two largest units.
        parts = [
            (int(count), unit_seconds[unit])
            for count, unit in re.findall(r"(\d+) (d|h|min|s)\b", said.split("retry in")[1])
        ]
        seconds = sum(count * length for count, length in parts)
        cut = max(length for length in (1, 60, 3600) if length < max(parts[0][1], 60))
        self.assertGreaterEqual(int(before.headers["Retry-After"]), seconds, said)
        self.assertLess(int(after.headers["Retry-After"]), seconds + cut, said)

    def test_a_blocked_caller_is_denied_whatever_its_key(self):
        for block, typed in (
            ("user=eve", "user=eve"),
            ("client_ip=198.51.100.0/24", "client_ip=198.51.100.7"),
            ("ticket=t1", "ticket=t1"),
        ):
            self.do(f"block add {block} --expires 2h --as support")
            self.assert_denied_like_the_check(lambda typed=typed: self.look_up(typed), **dict([typed.split("=")]))
            self.assertRegex(
                self.page.text("#lookup-note"), rf"Blocked: {re.escape(block)}, until .*, set by support\."
            )
        self.page.wait_text("#barred", "ticket=t1")
        self.assertEqual(self.page.texts("#barred td:last-child"), ["support"] * 3)
        self.page.click("#barred .name")
        self.assertIn("denied by rule block (blocked)", self.verdict())

    def test_a_spent_bucket_or_window_tells_the_time_of_retry_after(self):
        for key, count in (("team", 3), ("phone", 3), ("app", 5)):
            self.behind.hit(count, **{key: "a"})
            self.assert_denied_like_the_check(lambda key=key: self.look_up(f"{key}=a"), **{key: "a"})
        self.assertEqual(self.page.texts("#lookup td")[1:4], ["5", "1 request per 1h, burst 5", "0"])

    def test_a_request_that_would_wait_is_not_called_denied(self):
        self.behind.hit(2, model="m")
        self.assertIn("Next request: waits under rule pool (queue)", self.look_up("model=m"))
        queued = request(
            self.behind.address, HTTP_PORT, "/v1/check?model=m&starling-wait=30s", headers={"Starling-Queue": "new"}
        )
        self.assertIn("Starling-Queue", queued.headers)

        self.behind.hit(1, job="j")
        self.assertRegex(self.look_up("job=j"), r"Next request: waits \d+ min.* under rule paced \(delay\)")
        self.assertEqual(self.behind.check(job="j", **can_wait).status, 200)

    def test_a_name_is_found_as_the_table_shows_it_or_by_a_click(self):
        name = "CN=Bob Smith,O=Acme"
        self.behind.hit(5, user=name)
        self.assert_denied_like_the_check(lambda: self.look_up(f"user={name}"), user=name)
        self.assertIn(f"for user “{name}”.", self.page.text("#lookup-note"))

        for name in ("a user=b,app=c", "tab\tand\u200bmore", "long " * 30):
            self.behind.hit(5, user=name)
            start = f"user={name[:3]}"
            self.page.wait_text("#callers", start)

            def click(start=start):
                self.page.run(
                    "[...document.querySelectorAll('#callers .name')].find((each) => each.innerText.startsWith(arguments[0])).click()",
                    start,
                )
                return self.verdict()

            self.assert_denied_like_the_check(click, user=name)

    def test_a_mistyped_name_does_not_look_like_a_healthy_customer(self):
        self.behind.hit(1, user="alice")
        self.assertEqual(self.look_up("user=alise"), "Next request: passes.")
        self.assertIn("for user “alise”. Nothing is counted", self.page.text("#lookup-note"))
        self.look_up("user=alice")
        self.assertNotIn("Nothing is counted", self.page.text("#lookup-note"))

    def test_an_ignored_caller_is_not_called_learning(self):
        self.behind.hit(6, user="tester")
        self.assertEqual(self.look_up("user=tester"), "Next request: passes.")
        self.assertEqual(self.page.texts("#lookup td:last-child"), ["on the ignore list", ""])

    def test_a_banned_caller_is_listed_and_its_missing_key_is_named(self):
        keys = {"account": "mallory", "path": "/login"}
        lease = self.behind.check(**keys).headers["Starling-Lease"]
        request(self.behind.address, HTTP_PORT, f"/v1/report?starling-lease={lease}&status=401", method="POST")
        wait_until("a ban", lambda: self.behind.check(**keys).headers.get("Starling-Reason") == "banned")

        said = self.look_up("account=mallory")
        self.assertIn("Next request: open, because it depends on path. With these keys alone: passes.", said)
        self.assertIn("Next request that matches rule door: denied by rule door (banned)", said)

        self.page.wait_text("#barred", "account=mallory")
        self.assert_denied_like_the_check(lambda: self.page.click("#barred .name") or self.verdict(), **keys)
        self.page.wait_text("#rules", "(banned)")

    def test_a_lookup_that_hangs_shows_no_earlier_caller(self):
        self.behind.hit(1, user="alice")
        self.look_up("user=alice")
        self.behind.pause()
        self.addCleanup(self.behind.resume)
        self.page.find("#lookup-caller").send_keys("2\n")
        self.assertEqual((self.page.text("#lookup"), self.page.text("#lookup-verdict")), ("", ""))

        self.page.wait_text("#silence", "No answer")
        self.page.run("scrollTo(0, document.body.scrollHeight)")
        self.assertGreaterEqual(
            self.page.run("return document.getElementById('silence').getBoundingClientRect().top"), 0
        )


if __name__ == "__main__":
    need("page-lookup", "nginx")
    main()
