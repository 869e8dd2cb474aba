"""The pinned engines are not past the dates in Tests/Released/README.md.

Only `make release-check` runs this file, so that a date never fails `make test`.
"""

import re
import sys
from datetime import date, datetime

from cluster import ROOT
from installing import run


def date_after(phrase):
    text = " ".join((ROOT / "Tests" / "Released" / "README.md").read_text().split())
    written, = re.findall(rf"{phrase} (\d+ \w+ \d+)", text)
    return written, datetime.strptime(written, "%d %B %Y").date()


def test_the_pin_of_quickjs_was_reviewed():
    written, last_day = date_after("Review the pin by")
    assert date.today() <= last_day, f"{written} has passed; see Tests/Released/README.md"


def test_wasmtime_is_supported_or_the_newest_wheel():
    """If PyPI has no newer wheel, a release can only say that the support has ended."""
    written, last_day = date_after("supported until")
    pins = (ROOT / "Runtime" / "CWasmtime" / "requirements.txt").read_text()
    pinned = re.search(r"^wasmtime==(\S+)", pins, re.M)[1]
    listed = run(sys.executable, "-m", "pip", "index", "versions", "wasmtime")
    newest = re.search(r"^wasmtime \((\S+)\)", listed, re.M)[1]
    print(f"wasmtime {pinned} is supported until {written}; the newest wheel is {newest}")
    if date.today() > last_day:
        assert pinned == newest, f"pin wasmtime {newest}, as Tests/Released/README.md describes"
        release = " ".join((ROOT / "CHANGELOG.md").read_text().split("\n## ")[1].split())
        assert "wasmtime" in release and written in release, "name the date in the changelog"
