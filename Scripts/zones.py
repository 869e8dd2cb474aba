#!/usr/bin/env python3
"""Writes the time zone table of FunctionKit from the system's own (Debian: tzdata).

    Scripts/zones.py > Sources/FunctionKit/ZoneTable.swift

A guest has no files, so the rules that hold from now on travel in its module: minutes east of UTC,
and where clocks change, by how much and when. Tests/FunctionKitTests holds them against the
system's.
"""

import pathlib
import re
import textwrap

ZONES = pathlib.Path("/usr/share/zoneinfo")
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
    return ",".join(map(str, words))


def main():
    """Prints the file."""
    release = (ZONES / "tzdata.zi").read_text().split("\n", 1)[0].split()[-1]
    lines = (ZONES / "zone.tab").read_text().splitlines()
    names = sorted(line.split("\t")[2] for line in lines if not line.startswith("#"))
    rules = {}
    for name in ["UTC", *names]:
        rules.setdefault(rule(name), []).append(name)
    print(f"""\
// Written by Scripts/zones.py from the IANA time zone database, {release}: do not edit.
//
//     minutes east of UTC [, shift, change, change] NAME...
//
// A change is month, week, weekday and minute. The clock is shifted from the first one of a year
// to the second. Week 5 is the last of its month, weekday 0 is Sunday.

extension Zone {{
    /// A rule a line, with all places where it holds.
    static var table: StaticString {{
        \"\"\"""")
    for words, places in rules.items():
        text = textwrap.wrap(f"{words} {' '.join(places)}", 88, break_on_hyphens=False)
        print(" \\\n".join(f"        {line}" for line in text))
    print('''\
        """
    }
}''')


if __name__ == "__main__":
    main()
