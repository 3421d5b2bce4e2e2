#!/usr/bin/env python3
"""Heartbeats that cannot leave must not hold up those to live peers."""

import ipaddress
import subprocess
from pathlib import Path

from harness import NetworkCase, main, skip, wait_until, why_not
from launch.process import find


def heartbeat_errors(node, reason):
    return node.metrics().value("starling_udp_errors_total", socket="heartbeat", reason=reason)


class HeartbeatSocket(NetworkCase):
    nodes_count = 3

    def run_at(self, number, program, *words):
        with self.subnet.inside(number):
            subprocess.run([find(program), *words], check=True)

    def drop_at_device(self, number, address):
        """As an eBPF policy does. The classic BPF compares the destination, and returns TC_ACT_SHOT or TC_ACT_OK."""
        code = f"4,32 0 0 30,21 0 1 {int(ipaddress.ip_address(address))},6 0 0 2,6 0 0 0"
        self.run_at(number, "tc", "qdisc", "add", "dev", "eth0", "clsact")
        add_filter = ["tc", "filter", "add", "dev", "eth0", "egress", "protocol", "ip"]
        try:
            self.run_at(number, *add_filter, "bpf", "da", "bytecode", code)
        except subprocess.CalledProcessError:
            self.skipTest("expected a kernel with cls_bpf, found none")

    def test_a_device_that_drops_the_packets_to_one_address_does_not_split_the_cluster(self):
        rules = self.one_rule(100)
        first, second, third = self.cluster_by_name(config=rules)
        third.terminate()
        self.drop_at_device(1, third.address)

        wait_until("dropped heartbeats", lambda: heartbeat_errors(first, "send_queued") >= 1, 60)

        # Only an answer from the first node makes a new one its peer.
        second.kill()
        second = self.node(2, neighborhood_host=self.neighborhood(2), bind="*", config=rules)
        self.wait_together([first, second])
        self.assertEqual(heartbeat_errors(first, "send_failed"), 0)

    def test_the_socket_has_room_for_heartbeats_to_machines_that_are_off(self):
        self.cluster_by_name()
        with self.subnet.inside(1):
            told = subprocess.run([find("ss"), "-uanm", "sport = :4291"], capture_output=True, text=True, check=True)
        with self.subnet.outside():
            allowed, default = (int(Path(f"/proc/sys/net/core/wmem_{end}").read_text()) for end in ("max", "default"))
        # Linux grants twice the size that a program has asked for. A default that the owner has raised stays.
        expected = 2 * min(allowed, 4 << 20) if default < 2 * 212_992 else default
        self.assertIn(f",tb{expected},", told.stdout)


if __name__ == "__main__":
    if reason := why_not():
        skip(reason)
    main()
