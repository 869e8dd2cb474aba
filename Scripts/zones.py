#!/usr/bin/env python3
"""Writes the time zone table of FunctionKit from the `tzdata` pin in Tests/requirements.txt.

    Scripts/zones.py > Sources/FunctionKit/ZoneTable.swift

A guest has no files, so the rules that hold from now on travel in its module: minutes east of UTC,
and where clocks change, by how much and when. Tests/Conformance/Functions/test_time_zones.py
compares them with Python's reading of the same release.
"""

import pathlib
import re
import sys
import textwrap
from datetime import datetime, timezone
from zoneinfo import ZoneInfo

BUILT = pathlib.Path(__file__).resolve().parents[1] / ".build" / "python"
ZONES = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else BUILT / "tzdata") / "zoneinfo"
AREAS = ["Africa/", "America/", "Antarctica/", "Asia/", "Atlantic/", "Australia/", "Etc/",
         "Europe/", "Indian/", "Pacific/"]
# The table has no history: it is right from this year on.
FIRST_YEAR = 2027
NAME = r"(?:<[^>]+>|[A-Za-z]{3,})"
TIME = r"([+-]?\d+(?::\d+)?)"


def minutes(text, usual):
    """`-9:30` -> -570."""
    if not text:
        return usual
    hours, _, rest = text.lstrip("+-").partition(":")
    value = int(hours) * 60 + int(rest or 0)
    return -value if text.startswith("-") else value


def rule(name):
    """The last line of a TZif file is the rule from now on, as POSIX has it."""
    text = (ZONES / name).read_bytes().rstrip(b"\n").rsplit(b"\n", 1)[1].decode()
    found = re.fullmatch(rf"{NAME}{TIME}(?:{NAME}{TIME}?,(.*),(.*))?", text)
    west, summer, begin, end = found.groups()
    offset = -minutes(west, 0)
    if not begin:
        return f"{offset}"
    shift = -minutes(summer, 0) - offset if summer else 60
    words = [offset, shift]
    for change in (begin, end):
        day, _, clock = change.partition("/")
        words += [*day.lstrip("M").split("."), minutes(clock, 120)]
    return ",".join(map(str, words + shifted_until(name, offset + shift)))


def shifted_until(name: str, shifted: int) -> list[int]:
    """A day from which the yearly changes apply, if the clock stays shifted before it."""
    with (ZONES / name).open("rb") as file:
        zone = ZoneInfo.from_file(file)
    days = []
    for year in range(FIRST_YEAR, FIRST_YEAR + 10):
        seasons = [datetime(year, month, 1, tzinfo=timezone.utc) for month in (1, 7)]
        if any(one.astimezone(zone).utcoffset().total_seconds() != shifted * 60 for one in seasons):
            break
        days = [int(seasons[1].timestamp()) // 86_400]
    return days


def key(name: str) -> str:
    """The name with one character in place of its area."""
    at, area = next(pair for pair in enumerate([*AREAS, ""]) if name.startswith(pair[1]))
    return chr(ord("0") + at) + name[len(area):]


def literal(name: str, comment: str, words: list[str]) -> str:
    """A Swift property with words between blanks, and a line feed after the last."""
    lines = textwrap.wrap(" ".join(words), 88, break_on_hyphens=False)
    text = " \\\n".join(f"        {line}" for line in lines)
    return (f'    /// {comment}\n    static var {name}: StaticString {{\n'
            f'        """\n{text}\n\n        """\n    }}')


def main():
    """Prints the file."""
    release = (ZONES / "tzdata.zi").read_text().split("\n", 1)[0].split()[-1]
    names = sorted((ZONES.parent / "zones").read_text().split(), key=key)
    starts, size, places = {}, 0, []
    for name in names:
        words = rule(name)
        if words not in starts:
            starts[words], size = size, size + len(words) + 1
        high, low = divmod(starts[words], 26)
        places.append(key(name) + chr(ord("0") + high) + chr(ord("A") + low))
    assert size <= 43 * 26, "the first character of an offset would pass `Z`"
    properties = "\n\n".join([
        literal("areas", "The beginnings of names that a place abbreviates.", AREAS),
        literal("rules", "Each rule once.", list(starts)),
        literal("places", "Every name, sorted by its abbreviated bytes.", places)])
    print(f"""\
// Written by Scripts/zones.py from the IANA time zone database, {release}: do not edit.
//
//     rule    minutes east of UTC [, shift, change, change [, day]]
//     place   "0" + the area's number (10 without one) | the rest of the name | the rule's offset
//
// A change is month, week, weekday and minute. The clock is shifted from the first one of a year
// to the second. Week 5 is the last of its month, weekday 0 is Sunday. Before `day`, counted from
// 1970, the clock stays shifted. An offset in `rules` has two characters: "0" + offset / 26, and
// "A" + offset % 26.

extension Zone {{
{properties}
}}""")


if __name__ == "__main__":
    main()
