#!/usr/bin/env python3
"""Writes the time zones of this machine's tz database as a C++ file.

    embed_zones.py OUTPUT

Images and static binaries run where there is no such database, and all nodes of a cluster must agree when a month begins. Only what is
needed from 2001 on is kept: the offsets of a zone since then, and the rule for the time after the last known change.
"""

import dataclasses
import pathlib
import struct
import sys
import zoneinfo

first_s = 978_307_200  # 2001-01-01
header = struct.Struct(">4s c 15x 6L")
offset_entry = struct.Struct(">lBB")
not_zones = {"Factory", "localtime", "posixrules"}
bytes_a_line = 24


@dataclasses.dataclass
class Counts:
    """The numbers in a header of TZif (RFC 9636, section 3.1)."""

    of_ut: int
    of_standard: int
    of_leaps: int
    of_changes: int
    of_offsets: int
    of_letters: int

    def data_bytes(self, time_bytes: int) -> int:
        return (self.of_changes * (time_bytes + 1) + self.of_offsets * offset_entry.size + self.of_letters
                + self.of_leaps * (time_bytes + 4) + self.of_standard + self.of_ut)


def read_counts(data: bytes, at: int) -> Counts:
    magic, version, *counts = header.unpack_from(data, at)
    if magic != b"TZif" or version < b"2":
        raise ValueError(f"expected TZif of version 2 or newer, found {magic!r} {version!r}")
    return Counts(*counts)


def shorten(data: bytes) -> bytes:
    """Returns the same zone without what was before 2001."""
    at = header.size + read_counts(data, 0).data_bytes(4)
    counts = read_counts(data, at)
    if counts.of_leaps != 0:
        raise ValueError("expected no leap seconds")
    at += header.size
    changes = struct.unpack_from(f">{counts.of_changes}q", data, at)
    at += 8 * counts.of_changes
    kinds = data[at:at + counts.of_changes]
    at += counts.of_changes
    offsets = data[at:at + counts.of_offsets * offset_entry.size + counts.of_letters]
    rule = data[at + counts.data_bytes(8) - 9 * counts.of_changes:]
    # The last change before is kept: it says which offset the time begins with.
    begin = max(sum(change < first_s for change in changes) - 1, 0)
    kept = changes[begin:]
    old_form = header.pack(b"TZif", b"2", 0, 0, 0, 0, 1, 1) + bytes(offset_entry.size + 1)
    return (old_form + header.pack(b"TZif", b"2", 0, 0, 0, len(kept), counts.of_offsets, counts.of_letters)
            + struct.pack(f">{len(kept)}q", *kept) + kinds[begin:] + offsets + rule)


def find_zones() -> dict[str, bytes]:
    for folder in map(pathlib.Path, zoneinfo.TZPATH):
        if (folder / "Europe" / "Berlin").is_file():
            break
    else:
        sys.exit(f"expected the tz database in one of {', '.join(zoneinfo.TZPATH)}, found none: install tzdata")
    zones = {}
    for path in sorted(folder.rglob("*")):
        name = path.relative_to(folder).as_posix()
        if name in not_zones or name.startswith(("posix/", "right/")) or not path.is_file():
            continue
        data = path.read_bytes()
        if data.startswith(b"TZif"):
            zones[name] = shorten(data)
    return dict(sorted(zones.items()))  # the program searches them as texts, not as paths


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    zones = find_zones()
    places: dict[bytes, int] = {}
    blob = bytearray()
    for data in zones.values():
        if data not in places:
            places[data] = len(blob)
            blob += data
    # Octal escapes always have three digits here, so a digit after them is no part of them.
    lines = (blob[i:i + bytes_a_line] for i in range(0, len(blob), bytes_a_line))
    text = "\n".join('    "' + "".join(f"\\{byte:03o}" for byte in line) + '"' for line in lines)
    names = "\n".join(f'    {{"{name}", {places[data]}, {len(data)}}},' for name, data in zones.items())
    pathlib.Path(sys.argv[1]).write_text(f"""// Made by embed_zones.py from the tz database.
#include "calendar/zone_data.hpp"

// The standard asks only for strings of 64 KiB. GCC and Clang have no such limit.
#pragma GCC diagnostic ignored "-Woverlength-strings"

namespace starling {{
namespace {{

constexpr ZonePlace places[] = {{
{names}
}};
constexpr char bytes[] =
{text};

}}  // namespace

const std::span<const ZonePlace> zone_places = places;
const std::string_view zone_bytes{{bytes, sizeof(bytes) - 1}};

}}  // namespace starling
""", encoding="utf-8")


if __name__ == "__main__":
    main()
