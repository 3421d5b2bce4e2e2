#!/usr/bin/env python3
"""Five real nodes are broken in one way after the other, and mended (tests/clusters.md).

`says` demands one thing to do, the same in `status`, `nodes`, `doctor`, the page, the metrics and the log.
"""

import contextlib
import glob
import itertools
import os
import re
import shutil
import signal
import socket
import time

from harness import (
    HEARTBEAT_PORT,
    HTTP_PORT,
    SYNC_PORT,
    binary,
    main,
    skip,
    wait_equal,
    wait_until,
    why_not,
)
from harness.breakage import BreakageCase, checked, libc, repeating
from harness.namespaces import service
from launch.process import open_pidfd

n3 = "n3 (10.77.0.3)"
callers = itertools.count()


def new_callers(node, count):
    with node.session() as session:
        for _ in range(count):
            session.check(principal=f"caller-{next(callers)}")


class Settings(BreakageCase):
    def test_another_key(self):
        keys = self.key_file("keys")
        self.five_nodes(key_file=keys)
        other = self.key_file("other")
        self.restart_n3(key_file=other)
        self.says(self.n3, "unknown_key", "Give this node their key file")
        self.says(self.n1, "unknown_key", f"{n3}. If they belong to this cluster, give them the key file of this node")
        shutil.copyfile(keys, other)
        self.wait_together(self.nodes)
        self.assertEqual(self.text(self.n1, "unknown_key"), "", "the item goes with the first good answer")
        self.all_is_well()

    def test_no_key(self):
        self.five_nodes(key_file=self.key_file("keys"))
        keys = self.settings.pop("key_file")
        self.restart_n3()
        self.says(self.n3, "sealed", "This node has no keys")
        self.says(self.n1, "not_sealed", n3)
        self.restart_n3(key_file=keys)
        self.all_is_well()

    def test_another_cluster_name(self):
        self.five_nodes()
        self.restart_n3(cluster="green")
        self.says(self.n3, "wrong_cluster", "This node's --cluster name (green) differs")
        self.says(self.n1, "wrong_cluster", n3)
        self.restart_n3()
        self.all_is_well()

    def test_other_rules(self):
        self.five_nodes()
        self.restart_n3(config=self.rules('rules: [{name: b, match: {}, limits: [{requests: 5, per: 1m}]}]', "other.yaml"))
        self.says_nothing(self.n3)  # a rollout has three minutes
        wait_until("n3 to blame itself", lambda: "This node's rules differ from those of the 4 others" in self.text(self.n3, "rules_changing"))
        wait_until("n1 to name n3", lambda: n3 in self.text(self.n1, "rules_changing"))
        self.assertIn("Next: This node's rules differ", self.starling("doctor", "--server", self.n3.address).stdout)
        self.restart_n3()
        self.all_is_well()
        self.assertEqual(self.text(self.n1, "rules_changing"), "")

    def test_a_mistake_in_the_rules(self):
        self.five_nodes()
        own = shutil.copy(self.settings["config"], self.directory / "own.yaml")
        self.restart_n3(config=own)
        self.rules("rules: [{nmae: a}]", "own.yaml")
        self.says(self.n3, "reload_refused", "own.yaml:1:")
        self.says_nothing(self.n1)
        self.assertRegex(self.starling("nodes", "--server", self.n1.address).stdout, r"n3 .* reload_refused\n")
        shutil.copy(self.settings["config"], own)
        self.all_is_well()

    def test_a_wrong_dns_name(self):
        self.five_nodes()
        self.restart_n3(neighborhood_host="typo-" + service + ".")
        self.says(self.n3, "dns_not_found", "Check the name in --neighborhood-host")
        self.says_nothing(self.n1)
        self.dns().set("typo-" + service, self.hosts)
        self.all_is_well()

    def test_dns_lists_strangers(self):
        self.five_nodes()
        self.subnet.add_host(6)
        self.dns().set(service, [*self.hosts, self.subnet.host(6)])
        self.says(self.n1, "never_answered", "10.77.0.6 (port closed). If no node should run there, correct what")
        self.dns().set(service, self.hosts)
        self.all_is_well()

    def test_the_table_is_full(self):
        self.five_nodes(config=self.rules('rules: [{name: a, match: {principal: "*"}, limits: [{requests: 9, per: 30d}]}]', "long.yaml"))
        self.restart_n3(max_counters=1000)
        new_callers(self.n3, 1500)
        self.says(self.n3, "uncounted", "1000 counters, is for rule 'a'. Other rules keep a reserve of 125 counters each. "
                                        "If these callers are real, raise --max-counters on all nodes and restart: 2000 take about")
        self.says_nothing(self.n1)
        self.restart_n3()
        self.all_is_well()


class Wires(BreakageCase):
    def setUp(self):
        super().setUp()
        self.five_nodes()

    def mend(self):
        self.subnet.heal()
        self.all_is_well()

    def test_packet_loss(self):
        self.subnet.lose(20)
        self.says(self.n1, "packet_loss", f"% from {n3}")
        self.mend()

    def test_the_sync_port_is_closed_and_no_request_shows_it(self):
        self.subnet.close_port(3, SYNC_PORT)
        self.says(self.n3, "sync_blocked", "Open UDP 4290 to and from this machine")
        self.says(self.n1, "sync_blocked", n3)
        self.assertIn("not_in_sync", [gap["code"] for gap in self.n3.get("/v1/usage").json()["incomplete"]])
        self.mend()

    def test_the_heartbeat_port_is_closed(self):
        self.subnet.close_port(3, HEARTBEAT_PORT)
        self.says(self.n3, "isolated", "UDP 4291 and 4290 are open to this node")
        self.says(self.n1, "one_way", n3)
        self.mend()

    def test_one_link_is_cut(self):
        self.subnet.cut((1, 3))
        self.says(self.n3, "peer_unheard", "n1 (10.77.0.1) arrive at other nodes, but not here")
        self.says(self.n1, "one_way", n3)
        self.mend()

    def test_one_node_is_cut_off(self):
        self.subnet.partition([3], [1, 2, 4, 5])
        self.says(self.n3, "isolated", "reaches none of the 4 other node(s)")
        self.says(self.n1, "peers_dead", n3)
        self.mend()

    def set_receive_buffer(self, size):
        """Of the running node, because net.core.rmem_max is one value for the whole machine."""
        pidfd_getfd, process = 438, open_pidfd(self.n3.pid())
        self.addCleanup(os.close, process)
        for path in glob.glob(f"/proc/{self.n3.pid()}/fd/*"):
            with contextlib.suppress(OSError):
                if os.readlink(path).startswith("socket:"):
                    with socket.socket(fileno=checked(libc.syscall(pidfd_getfd, process, int(os.path.basename(path)), 0))) as found:
                        if found.getsockname()[1:2] == (SYNC_PORT,):
                            return found.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, size)
        self.skipTest("pidfd_getfd is not permitted here")

    def test_the_receive_buffer_is_too_small(self):
        self.set_receive_buffer(2048)
        with repeating(lambda: new_callers(self.n1, 500)):
            self.says(self.n3, "receive_dropped", "sysctl -w net.core.rmem_max=4194304")
        self.set_receive_buffer(4194304)
        self.all_is_well()


class Machines(BreakageCase):
    def test_a_crash(self):
        self.five_nodes()
        self.n3.kill()
        self.says(self.n1, "peers_dead", n3)
        self.restart_n3()
        self.wait_together(self.nodes)
        self.assertEqual(self.text(self.n1, "peers_dead"), "", "the dead run is not listed beside the living one")
        for command in ("peers", "nodes"):
            self.assertNotIn(" dead ", self.starling(command, "--server", self.n1.address).stdout)
        self.all_is_well()

    def test_a_wrong_clock(self):
        library = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not library or self.is_sanitized():
            self.skipTest("needs libfaketime, and no sanitizer")
        self.five_nodes()
        dynamic = os.environ.get("STARLING_DYNAMIC", binary().replace("src/app/starling", "tests/integration/starling-dynamic"))
        self.restart_n3(program=dynamic, environment={"LD_PRELOAD": library[0], "FAKETIME_TIMESTAMP_FILE": self.rules("-3", "clock"),
                                                      "FAKETIME_CACHE_DURATION": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1"})
        self.says(self.n3, "clock_skew", "This node's clock is 3 s behind the 4 others")
        self.says(self.n1, "clock_skew", f"The clock of {n3} is 3 s behind")
        self.rules("+0", "clock")
        self.all_is_well()
        self.n3.terminate()  # libfaketime removes its shared memory

    def test_a_pause(self):
        self.five_nodes()
        self.n3.pause()
        paused = time.monotonic()
        wait_until("n1 to miss n3", lambda: n3 in self.text(self.n1, "peers_dead"))
        seconds = time.monotonic() - paused
        self.n3.resume()
        self.holds = False
        self.says(self.n3, "stood_still", "This node stood still for")
        self.assertGreater(float(re.search(r"for ([\d.]+) s", self.text(self.n3, "stood_still"))[1]), seconds / 2)
        self.all_is_well()
        self.assertRegex(self.text(self.n3, "stood_still"), r"^Ended \d+ s ago: This node stood still")
        for node in self.nodes:
            self.assertNotIn("NTP", node.log())

    def test_a_cpu_limit(self):
        def a_tenth_of_the_time():
            for number, seconds in ((signal.SIGSTOP, 0.27), (signal.SIGCONT, 0.03)):
                self.n3.signal(number)
                time.sleep(seconds)

        self.five_nodes()
        with repeating(a_tenth_of_the_time):
            self.says(self.n3, "stood_still", "a CPU limit of its container")
        self.all_is_well()

    def fill(self, disk):
        with contextlib.suppress(OSError):
            (disk / "filler").write_bytes(bytes(1 << 20))

    def test_the_disk_of_the_log_is_full(self):
        disk = self.mount("disk", "tmpfs", "size=128k")
        self.five_nodes()
        self.restart_n3(log_path=str(disk / "log"), log_denials="on")
        self.fill(disk)
        for number in range(800):  # a rule that denies most callers would be a second fault
            self.n3.check(principal=f"modest-{number}")
        for number in range(200):
            self.n3.check(principal=f"greedy-{number}", hits=101)
        self.says(self.n3, "log_lost", "No space left on device. Free space", logs=False)
        (disk / "filler").unlink()
        self.all_is_well()
        gap = re.search(r"^\S+ warn +log lines could not be written: No space left on device lines_lost=(\d+)$", self.n3.log(), re.MULTILINE)
        self.assertGreater(int(gap[1]), 100)
        self.assertIn(f"\nstarling_log_lines_dropped_total {gap[1]}\n", self.n3.get("/metrics").body.decode())

    def test_the_disk_of_saved_counts_is_full(self):
        disk = self.mount("disk", "tmpfs", "size=128k")
        self.five_nodes()
        self.fill(disk)
        self.restart_n3(state_dir=disk, state_interval="1s")
        self.says(self.n3, "counts_not_saved", "No space left on device")
        (disk / "filler").unlink()
        self.all_is_well()

    def test_a_stuck_disk_keeps_a_node_neither_from_answering_nor_from_stopping(self):
        if not os.path.exists("/dev/fuse"):
            self.skipTest("needs /dev/fuse")
        disk = self.mount("disk", "tmpfs", "size=128k")
        node = self.node(1, config=shutil.copy(self.one_rule(5), disk), state_dir=disk).wait_ready()
        with open("/dev/fuse", "r+b", buffering=0) as never_read:
            self.mount("disk", "fuse", f"fd={never_read.fileno()},rootmode=40000,user_id=0,group_id=0")
            node.signal(signal.SIGHUP)
            node.wait_log("SIGHUP")
            node.hit(3, principal="alice")
            self.assertEqual(node.terminate(), 0)
        self.assertIn("exiting without waiting for the disk", node.log())


class Overload(BreakageCase):
    def test_more_requests_than_the_node_can_answer(self):
        self.five_nodes()
        requests = b"GET /v1/check?principal=flood HTTP/1.1\r\nHost: a\r\n\r\n" * 1000
        with socket.create_connection((self.n3.address, HTTP_PORT)) as gateway:
            def read():
                time.sleep(0.001)
                with contextlib.suppress(BlockingIOError):
                    gateway.recv(1 << 22, socket.MSG_DONTWAIT)

            with repeating(read, 200), repeating(lambda: gateway.sendall(requests)):
                self.says(self.n3, "loop_busy", "This node was overloaded")
                self.assertGreater(self.n3.status()["decisions"]["per_s"], 0)
        self.all_is_well()
        wait_equal("the rate", lambda: self.n3.status()["decisions"]["per_s"], 0)


if __name__ == "__main__":
    if why_not():
        skip(why_not())
    main()
