#!/usr/bin/env python3
"""`starling block load` against Python's `ipaddress`, and the lists that it refuses. LIST_SEEDS=A:B draws others."""

import ipaddress
import json
import os
import random

from harness import main
from test_billing import Case

first_seed, last_seed = map(int, os.environ.get("LIST_SEEDS", "1:30").split(":"))
# They are small, so that entries overlap and touch.
regions = [ipaddress.ip_network(each) for each in ("198.18.0.0/20", "255.255.255.0/24", "2001:db8::/116", "2a00::/24")]

no_entries = """<html> | Too many requests | Your IP 10.1.0.1 is blocked | host.example.org
10.1/16 | 10.1.0.300 | 010.1.0.0/16 | 1::2::3 | 10.1.0.1:80 | [::1] | 10.1.*.* | 10.1.0.1,"a
10.1.0.0/33 | 10.1.0.0/ | 10.1.0.0/ 8 | 10.1.0.0 /16 | 10.1.0.7/2 | 10.1.0.0/255.0.255.0
10.1.0.0 255.255.0.0 | 10.1.0.0 netmask 255.255.0.0
0.0.0.0/0 | ::/0 | ::ffff:0:0/96 | 0.0.0.0-255.255.255.255
10.1.0.9-10.1.0.1 | 10.1.0.1-9 | 10.1.0.1 - 9 | 10.1.0.1- | 10.1.0.1-ffff::1 | 10.1.0.1 - 10.1.0.x
10.1.0.1 through 10.1.0.9 | 10.1.0.1,10.9.0.1 | 10.1.0.1 ; 10.9.0.1
10.0.0.0/8, 172.16.0.0/12 | 10.1.0.0 10.1.0.1 10.9.0.1
{"cidr":"10.1.0.0/16" | {"asn":64496} | {"ip":"10.1.0.0","prefix":16}
{"ip":"10.1.0.0","prefixLength":16} | {"ip":"10.1.0.0","subnet_mask":16} | {"ip":"10.1.0.0","end":"10.1.0.9"}
{"network":"10.1.0.0","length":16} | {"errors":[{"status":429}]} | {"error":"limit","ip":"10.1.0.1"}"""


def draw_span(draw):
    """The first and the last address of an address, a network or a range."""
    region = draw.choice(regions)
    first = region[draw.randrange(region.num_addresses)]
    network = ipaddress.ip_network((first, draw.randint(region.prefixlen + 3, region.max_prefixlen)), strict=False)
    return draw.choice([(first, first), (network[0], network[-1]), (first, network[-1])])


def spell(draw, address):
    if address.version == 6:
        return draw.choice([str(address), address.exploded, str(address).upper()])
    return draw.choice([str(address)] * 4 + [".".join(f"{byte:03}" for byte in address.packed)])


def entry(draw, first, last):
    start, networks = (spell(draw, first), list(ipaddress.summarize_address_range(first, last)))
    forms = [start + draw.choice(["-", " - ", " -", "- ", "\u2013", " to "]) + spell(draw, last)]
    if len(networks) == 1:
        length = networks[0].prefixlen
        forms += [f"{start}/{length}", f"{last}/{length}"]
        if first.version == 4:
            forms += [f"{start}/{networks[0].netmask}", f"::ffff:{first}/{96 + length}"]
    return draw.choice(forms + [start] * 4 * (first == last))


def as_text(draw, spans):
    ends = ["", " ", "\u00a0", " # from 192.0.2.1", "#x", " ; SBL1", ";SBL1", " // x", "\t7", ',"a, b",3', " - spam"]
    lines = [draw.choice(["", " ", "\t"]) + entry(draw, *span) + draw.choice(ends) for span in spans]
    lines += ["", "# 192.0.2.1", "; caf\u00e9", "// 192.0.2.2"]
    draw.shuffle(lines)
    return draw.choice([[], ["IP Address"], ["network"]]) + lines


def as_table(draw, spans):
    separator, quote = draw.choice(",;\t|"), draw.choice(["", '"'])
    names = draw.choice([["ip"], ["Adresse"], ["indicator"], ["start", "end"], ["First IP", "Last IP"]])
    rows = [[entry(draw, *span)] if len(names) == 1 else [spell(draw, each) for each in span] for span in spans]
    rows = [[quote + cell + quote for cell in row] for row in [names, *rows]]
    notes = ["", "24", "-", "2027-01-02 10:00:00", f'"a{separator} ""b"""', "1.2.0.192.static.example"]
    if draw.random() < 0.5:
        rows = [[draw.choice(notes) if number else "note", *row] for number, row in enumerate(rows)]
    rows = [[*row, draw.choice(notes) if number else "remark"] for number, row in enumerate(rows)]
    return [separator.join(row) for row in rows] + [separator * 2]


def as_dshield(draw, spans):
    networks = [each for span in spans for each in ipaddress.summarize_address_range(*span)]
    header = draw.choice([[], ["Start\tEnd\tNetblock\tAttacks\tName\tCountry\temail"]])
    rows = [f"{each[0]}\t{each[-1]}\t{each.prefixlen}\t99\tA Net, No.1\tZZ\ta@example.org" for each in networks]
    return ["#", "#   (1) start of netblock", *header, *rows]


def as_json(draw, spans):
    texts = [entry(draw, *span) for span in spans]
    lines = [json.dumps({"cidr": each, "sblid": "SBL1"}).replace("/", draw.choice(["/", "\\/"])) for each in texts]
    answer = {"meta": {"generatedAt": "2027"}, "data": [{"ipAddress": each, "countryCode": None} for each in texts]}
    document = json.dumps(draw.choice([answer, texts]), indent=draw.choice([None, 2]))
    return draw.choice([[*lines, '{"type":"metadata","records":2}'], document.split("\n")])


def as_tor(draw, spans):
    node = ["ExitNode " + "0A" * 20, "Published 2027-01-02 10:00:00", "LastStatus 2027-01-02 11:00:00"]
    return [line for first, _ in spans for line in [*node, f"ExitAddress {spell(draw, first)} 2027-01-02 11:00:00"]]


def draw_file(draw):
    """Returns the bytes and the networks of a list."""
    form = draw.choice([as_text, as_text, as_table, as_table, as_dshield, as_json, as_tor])
    spans = [draw_span(draw) for _ in range(draw.randint(1, 10))]
    if form is as_tor:
        spans = [(first, first) for first, _ in spans]
    end = draw.choice(["\n", "\r\n", "\r"])
    text = end.join(form(draw, spans)) + draw.choice(["", end])
    encoding = draw.choice(["utf-8", "utf-8", "utf-8", "utf-16-le", "utf-16-be"])
    mark = "\ufeff" if encoding != "utf-8" or draw.random() < 0.3 else ""
    return (mark + text).encode(encoding), [each for span in spans for each in ipaddress.summarize_address_range(*span)]


def difference(listed, excepted):
    for hole in excepted:
        pieces = []
        for each in listed:
            if not each.overlaps(hole):
                pieces.append(each)
            elif not each.subnet_of(hole):
                pieces += each.address_exclude(hole)
        listed = pieces
    families = ([each for each in listed if each.version == version] for version in (4, 6))
    return {each for family in families for each in ipaddress.collapse_addresses(family)}


class Lists(Case):
    def load_list(self, text, flags="", code=0):
        return self.do(f"block load {self.rules(text, 'list.txt')} --as lists {flags}", code)

    def blocks(self):
        listed = json.loads(self.starling("block", "list", "-o", "json", "--server", self.asked.address).stdout)
        return {value: each["set_by"] for each in listed["overrides"] for value in each["match"].values()}

    def test_drawn_lists_and_exceptions_block_what_python_computes(self):
        for seed in range(first_seed, last_seed + 1):
            draw, words, listed, excepted = random.Random(seed), [], [], []
            for number in range(draw.randint(1, 5)):
                content, networks = draw_file(draw)
                path = self.directory / f"{seed}-{number}"
                path.write_bytes(content)
                (excepted if number % 2 else listed).extend(networks)
                words.append(f"--except {path}" if number % 2 else str(path))

            self.do(f"block load {' '.join(words)} --as lists")
            right = difference(listed, excepted)
            self.assertEqual(set(map(ipaddress.ip_network, self.blocks())), right, f"seed {seed}")
            for network in draw.sample(listed + excepted, min(5, len(listed))):
                for address in (network[0], network[-1]):
                    is_blocked = self.reason(client_ip=str(address)) == "blocked"
                    self.assertEqual(is_blocked, any(address in each for each in right), f"seed {seed}: {address}")

    def test_a_line_that_is_no_entry_changes_nothing_and_is_named(self):
        self.load_list("192.0.2.1\n")
        for line in no_entries.replace("\n", " | ").split(" | "):
            for text, number in ((f"{line}\n192.0.2.2\n", 1), (f"# a list\r\n192.0.2.2\r\n{line}", 3)):
                said = self.load_list(text, code=1)
                self.assertRegex(said, rf"list.txt: line {number}: expected .* Nothing was changed.\n$", text)
        for text in ("", "\n", "\ufeff", "Your IP is blocked", "Network error\n", "Sorry, try again later\n"):
            self.assertIn("list.txt: line 1: expected", self.load_list(text, code=1), text)
        self.assertIn("line 3: expected an address in column 2", self.load_list("n,ip,m\n1,::2,3\n1,,::3", code=1))
        for text in ("start,count\n10.1.0.0,256", "Network,Length\n10.1.0.0,24"):
            self.assertIn("line 2: expected a column `end`", self.load_list(text, code=1))
        for text in ("ticket,ip\n#12,::2", "ticket,ip\n; 12,::2"):
            self.assertIn("line 2: expected a row that does not begin", self.load_list(text, code=1))
        self.assertIn("own.txt: line 1", self.load_list("::2", f"--except {self.rules('10.1/16', 'own.txt')}", 1))
        self.assertIn("missing.txt", self.load_list("::2", "--except missing.txt", 1))
        self.assertIn("in the future", self.load_list("::2", "--expires 2020-01-01", 2))
        self.assertIn("--as", self.do("block load list.txt", 2))
        self.assertEqual(self.blocks(), {"192.0.2.1": "lists"})

    def test_a_header_tells_what_the_columns_mean(self):
        for text, right in {
            "network,prefix\n192.0.2.0,24": "192.0.2.0/24",
            "Network,Mask bits\n192.0.2.0,23": "192.0.2.0/23",
            "Network,Netmask (CIDR)\n192.0.2.0,27": "192.0.2.0/27",
            "Subnet,Mask\n192.0.2.0,28": "192.0.2.0/28",
            "ip,prefix_count\n192.0.2.4,24": "192.0.2.4",
            "ticket,ip\n# an old one\n12,192.0.2.3": "192.0.2.3",
            "sep=;\nIP;Subnet mask\n192.0.2.0;255.255.255.128": "192.0.2.0/25",
            "end_ip,name,start_ip\n192.0.2.7,a,192.0.2.0": "192.0.2.0/29",
            "mask,name,network\n/26,a,192.0.2.0": "192.0.2.0/26",
            "ip,content_length\n192.0.2.0,24": "192.0.2.0",
            "sensor,port,src_ip\n198.51.100.1,22,192.0.2.1": "192.0.2.1",
            "ip;note\n; 198.51.100.1\n192.0.2.2;x": "192.0.2.2",
        }.items():
            self.assertIn("1 entry below the header", self.load_list(text))
            self.assertEqual(list(self.blocks()), [right], text)

    def test_the_two_ends_of_a_range_are_found_under_each_spelling_of_their_names(self):
        for first, last in (("start", "end"), ("first", "last"), ("from", "to"), ("begin", "stop")):
            for spelling in ("{}", "{}ip", "ip{}", "{}_ip", "IP {}", "{}IP"):
                header = f"{spelling.format(first)},name,{spelling.format(last)}"
                self.load_list(f"{header}\n192.0.2.0,a,192.0.2.7")
                self.assertEqual(list(self.blocks()), ["192.0.2.0/29"], header)

    def test_a_first_row_without_a_prefix_shrinks_no_later_network(self):
        for header, first, later in (
            ("address,prefix", "203.0.113.7,-", "192.0.2.0,24"),
            ("address,note,prefix", "203.0.113.0/24,a,n/a", "192.0.2.0,b,/31"),
            ("mask;ip", "host;203.0.113.7", "255.255.255.0;192.0.2.0"),
            ("ip subnet bits", "203.0.113.7 office -", "2001:db8:: lab 32"),
        ):
            said = self.load_list(f"{header}\n{first}\n{later}\n", code=1)
            self.assertIn("line 3: expected a prefix length in column", said)
        self.assertEqual(self.blocks(), {})

    def test_a_row_that_loses_no_prefix_length_loads(self):
        for header, later, right in (
            ("ip,prefix", "192.0.2.1,32", "192.0.2.1"),
            ("ip,prefix", "2001:db8::1,128", "2001:db8::1"),
            ("ip,prefix", "192.0.2.1,-", "192.0.2.1"),
            ("ip,prefix", "192.0.2.1", "192.0.2.1"),
            ("ip,prefix", "192.0.2.0/24,24", "192.0.2.0/24"),
            ("ip,prefix", "192.0.2.1/32,24", "192.0.2.1"),
            ("ip,note,cidr", "192.0.2.1,a,192.0.2.0/24", "192.0.2.1"),
            ("ip,note,subnet", "192.0.2.1,a,192.0.2.0", "192.0.2.1"),
            ("ip,subnet", "192.0.2.1,office", "192.0.2.1"),
            ("ip,subnet", "192.0.2.1,4711", "192.0.2.1"),
        ):
            self.load_list(f"{header}\n203.0.113.7,none,none\n{later}\n")
            self.assertEqual(set(self.blocks()), {"203.0.113.7", right}, later)

    def test_a_first_row_without_a_last_address_shrinks_no_later_range(self):
        for header, first, later, column in (
            ("first,note,last", "203.0.113.7,a,-", "192.0.2.0,b,192.0.2.9", 3),
            ("Last IP;First IP", "none;203.0.113.7", '"192.0.2.255";"192.0.2.0"', 1),
            ("from,last_seen,to", "203.0.113.0/24,never,n/a", "2001:db8::,2027-01-02,2001:db8::1", 3),
        ):
            said = self.load_list(f"{header}\n{first}\n{later}\n", code=1)
            self.assertIn(f"line 3: expected a last address in column {column}", said)
        self.assertEqual(self.blocks(), {})
        self.load_list("first,note,last\n203.0.113.7,a,203.0.113.7\n192.0.2.0,b,192.0.2.9\n")
        self.assertEqual(set(self.blocks()), {"203.0.113.7", "192.0.2.0/29", "192.0.2.8/31"})

    def test_a_row_that_loses_no_last_address_loads(self):
        for header, later, right in (
            ("first,note,last", "192.0.2.1,a,-", "192.0.2.1"),
            ("first,note,last", "192.0.2.1", "192.0.2.1"),
            ("first,note,last", "192.0.2.1,a,192.0.2.1", "192.0.2.1"),
            ("first,note,last", "192.0.2.0/24,a,192.0.2.255", "192.0.2.0/24"),
            ("first,last,note", "192.0.2.0,192.0.2.255,a", "192.0.2.0/24"),
            ("from,note,last_seen", "192.0.2.1,a,2027-01-02 10:00:00", "192.0.2.1"),
            ("ip,note,last_hop", "192.0.2.1,a,192.0.2.9", "192.0.2.1"),
            ("ip,first_seen,last_hop", "192.0.2.1,2027-01-02,192.0.2.9", "192.0.2.1"),
        ):
            self.load_list(f"{header}\n203.0.113.7,-,-\n{later}\n")
            self.assertEqual(set(self.blocks()), {"203.0.113.7", right}, later)

    def test_entries_that_merge_into_all_addresses_need_a_flag(self):
        for low, high, whole in (("0.0.0.0/1", "128.0.0.0-255.255.255.255", "0.0.0.0/0"), ("::/1", "8000::/1", "::/0")):
            before, other = (self.blocks(), self.rules(high, "other.txt"))
            self.assertIn(f"merge into {whole}; add --allow-all", self.load_list(f"{low}\n{high}", code=1))
            self.assertIn(f"merge into {whole};", self.load_list(low, other, code=1))
            self.assertEqual(self.blocks(), before)
            self.assertNotIn("merge into", self.load_list(low, f"{other} --allow-all"))
            self.assertEqual(list(self.blocks()), [whole])

    def test_a_load_warns_if_only_the_exceptions_leave_addresses_unblocked(self):
        halves, own = ("0.0.0.0/1\n128.0.0.0/1\n", f"--except {self.rules('192.0.2.0/24', 'own.txt')}")
        self.assertIn("merge into ::/0;", self.load_list(halves + "::/1\n8000::/1", own, code=1))
        self.assertIn("line 1: expected --allow-all", self.load_list("0.0.0.0/0", own, code=1))
        self.assertIn("warning: the lists merge into 0.0.0.0/0", self.load_list(halves, own))
        self.assertEqual([self.reason(client_ip=each) for each in ("192.0.3.1", "192.0.2.1")], ["blocked", None])
        self.assertNotIn("merge into", self.load_list(halves, f"{own} --allow-all"))

    def test_a_list_without_entries_lifts_only_the_blocks_of_its_author(self):
        self.do("block add client_ip=192.0.2.0 --expires 1h --as oncall")
        self.do("block add client_ip=192.0.2.2 --as oncall")
        nothing = self.rules("", "own.txt")
        for text, flags in (("; EOF\n", ""), ("ip,reason\n", ""), ('{"data":[]}', ""), ("", "--allow-empty")):
            self.load_list("".join(f"192.0.2.{2 * number}\n" for number in range(20)), "--expires 2h")
            self.assertIn("19 deleted", self.load_list(text, f"--except {nothing} {flags}"))
            self.assertEqual(self.blocks(), {"192.0.2.0": "oncall", "192.0.2.2": "oncall"})

    def test_the_report_counts_and_warns_and_a_dry_run_changes_nothing(self):
        text, own = ("10.0.0.0/8\n10.0.0.1\n127.0.0.1\n2001:db8::/120\n", self.rules("10.0.0.0/9", "own.txt"))
        said = self.load_list(text, f"--except {own} --dry-run -o json")
        report, end = json.JSONDecoder().raw_decode(said)
        counted = [(each["entries"], each["ipv4_addresses"], each["ipv6_addresses"]) for each in report["files"]]
        self.assertEqual(counted, [(4, 2**24 + 1, 256), (1, 2**23, 0)])
        self.assertEqual((report["networks"], report["ipv4_addresses"], report["added"]), (3, 2**23 + 1, 3))
        self.assertIn("private addresses in 127.0.0.0/8, 10.0.0.0/8;", said[end:])
        self.assertEqual(self.blocks(), {})
        self.assertNotIn("private", self.load_list("10.0.0.0/9\n", f"--except {own}"))

    def test_a_key_and_an_expiry_reach_the_blocks(self):
        self.load_list("0.0.0.0/0\n", "--by customer --expires 1h --allow-all")
        self.assertIn(int(self.asked.check(customer="192.0.2.1").headers["Retry-After"]), range(3000, 3602))
        self.assertIsNone(self.reason(client_ip="192.0.2.1"))

    def test_no_piece_of_an_ipv6_network_blocks_ipv4(self):
        self.load_list("::/8\n", f"--except {self.rules('::fffe:0:0/96', 'own.txt')}")
        self.assertEqual([self.reason(client_ip=each) for each in ("::5", "192.0.2.1")], ["blocked", None])

    def test_too_much_is_refused(self):
        ranges = "".join(f"2001:db8:{number:x}::1-2001:db8:{number:x}:ffff::\n" for number in range(2000))
        self.assertIn("at most 100000 networks", self.load_list(ranges, code=1))
        self.assertIn("at most 128 MiB", self.do("block load /dev/zero --as lists", 1))


if __name__ == "__main__":
    main()
