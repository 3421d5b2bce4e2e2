#!/usr/bin/env python3
"""Without a key, listed nodes join also if they have two addresses or are behind a NAT, and unlisted ones do not."""

from harness import Network, NetworkCase, main, skip, wait_until, why_not
from harness.namespaces import service

# isort: split
from cluster.network import middle_host, run


class Case(NetworkCase):
    nodes_count = 4

    def assert_only_three_count_together(self, nodes, unlisted):
        self.wait_together(nodes)
        unlisted.wait_live().hit(100, principal="alice")
        for node in nodes:
            node.hit(5, principal="alice")
        wait_until("the refusal", lambda: b"does not list this node" in unlisted.get("/readyz").body)
        self.wait_totals(nodes, 15, principal="alice")
        self.wait_together(nodes)
        self.assertEqual(unlisted.total(principal="alice"), 100)


class DualStack(Case):
    def test_nodes_with_two_listed_addresses_are_peers_once(self):
        hosts = [host(number) for number in (1, 2, 3) for host in (self.subnet.host, self.subnet.host_v6)]
        self.dns().set(service, hosts)
        settings = {"neighborhood_host": service + ".", "dns_servers": self.dns().server}
        *nodes, unlisted = (self.node(n, config=self.one_rule(1000), bind="*", **settings) for n in (1, 2, 3, 4))
        self.assert_only_three_count_together(nodes, unlisted)


class BehindNat(Network):
    """As with Docker's published ports, the others know each host by an address that it does not have."""

    def __init__(self, hosts_count):
        super().__init__()
        numbers = range(1, hosts_count + 1)
        for number in numbers:
            self.add_routed(number)
        inward = "".join(f"ip daddr {self.public_host(n)} dnat to {self.host(n)};" for n in numbers)
        outward = "".join(f"ip saddr {self.host(n)} snat to {self.public_host(n)};" for n in numbers)
        rules = f"""table ip nat {{
            chain inward {{ type nat hook prerouting priority -100; {inward} }}
            chain outward {{ type nat hook postrouting priority 100; {outward} }}
        }}
        """
        run("nft", "-f", "-", text=rules)

    def host(self, number):
        return super().host(number) if number == middle_host else self.routed_host(number)

    def public_host(self, number):
        return f"10.79.0.{number}"

    def enter(self, number):
        self.enter_routed(number)


class Nat(Case):
    def make_subnet(self):
        return BehindNat(self.nodes_count)

    def test_nodes_that_list_the_public_addresses_of_the_others_join(self):
        def start(number):
            others = ",".join(self.subnet.public_host(other) for other in (1, 2, 3) if other != number)
            return self.node(number, config=self.one_rule(1000), bind="*", neighborhood_host=others)

        *nodes, unlisted = map(start, (1, 2, 3, 4))
        self.assert_only_three_count_together(nodes, unlisted)


if __name__ == "__main__":
    if reason := why_not():
        skip(reason)
    main()
