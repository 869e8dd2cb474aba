"""The pinned engines are not past the dates on their decision pages.

Only `make release-check` runs this file, so that a date never fails `make test`.
"""

import re
from datetime import date, datetime

import pytest

from cluster import ROOT


@pytest.mark.parametrize("page, phrase", [
    ("0041-wasmtime-releases.md", "supported until"), ("0043-javascript.md", "Review the pin by")])
def test_the_pin_is_current(page, phrase):
    text = " ".join((ROOT / "Docs" / "decisions" / page).read_text().split())
    written, = re.findall(rf"{phrase} (\d+ \w+ \d+)", text)
    assert date.today() <= datetime.strptime(written, "%d %B %Y").date(), (
        f"{written} has passed; update the pin as Docs/decisions/{page} describes")
