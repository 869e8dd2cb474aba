"""Every IANA name in JavaScript and in Swift, against Python's reading of the same tzdata."""

import bisect
import json
import sys
from datetime import datetime
from importlib import import_module, resources
from zoneinfo import ZoneInfo

import pytest

from cluster import ROOT
from fn import edit, fn
from scripts import needs_engine, project, run

sys.path.append(str(ROOT / ".build" / "python"))
WEEK = 7 * 86_400
# 2027 to 2035. For 2036, tzdata predicts a change in Palestine that follows no yearly rule.
WEEKS = range(1_798_761_600, 1_798_761_600 + 469 * WEEK, WEEK)
UNKNOWN = ["Asia/Calcutt", "Asia/Calcuttaa", "asia/calcutta", "Calcutta", "3Calcutta", "Asia/",
           "Europe/UTC", "Asia/Calcutta0A", "Zulu0", "!"]
CLOCKS = """
import FunctionKit

// For each line `NAME SECONDS...`, the minute of the week at each time.
enum Greet {
    static func handle(_ request: Request, _ context: inout Context) -> Response {
        var body: [UInt8] = []
        for line in request.body.split(separator: 0x0a) {
            let words = line.split(separator: 0x20)
            if let zone = Zone(named: Array(words[0])) {
                for word in words.dropFirst() {
                    let seconds = word.reduce(UInt64(0)) { $0 * 10 + UInt64($1 - 0x30) }
                    let clock = zone.clock(at: seconds * 1_000)
                    for scale in [10_000, 1_000, 100, 10, 1] {
                        body.append(UInt8((clock.weekday * 1_440 + clock.minute) / scale % 10 + 48))
                    }
                }
            }
            body.append(".\\n")
        }
        return Response(status: 200, contentType: "text/plain", body: body)
    }
}
"""


@pytest.fixture(scope="module")
def offsets():
    """For each name, minutes east of UTC by time: in each season, and around every change."""
    tzdata = import_module("tzdata")
    table = (ROOT / "Sources" / "FunctionKit" / "ZoneTable.swift").read_text()
    assert f"database, {tzdata.IANA_VERSION}:" in table, "run Scripts/zones.py"
    found, histories = {}, set()
    for name in (resources.files(tzdata) / "zones").read_text().split():
        with (resources.files(tzdata) / "zoneinfo" / name).open("rb") as file:
            zone = ZoneInfo.from_file(file)

        def offset(time, zone=zone):
            return int(datetime.fromtimestamp(time, zone).utcoffset().total_seconds()) // 60
        changes = []
        for week in WEEKS:
            if (later := offset(week + WEEK)) != offset(week):
                changes.append(week + bisect.bisect_left(
                    range(week, week + WEEK), True, key=lambda time: offset(time) == later))
        # Of names with the same changes, one is tested in all years and the others in the first.
        history = tuple((time, offset(time)) for time in changes)
        changes = changes[:2] if history in histories else changes
        histories.add(history)
        times = [WEEKS[0], WEEKS[26], WEEKS[-1], *changes, *(time - 1 for time in changes)]
        found[name] = {time: offset(time) for time in times}
    assert len(found) >= 598
    return found


@needs_engine
def test_javascript(offsets, tmp_path):
    folder = project(tmp_path, "zones", 'export default { fetch: () => new Response("ok") };',
                     "limits: {memory_pages: 64}")
    (folder / "src" / "zones.test.js").write_text(f"""import {{ assert, test }} from "quell:test";
        import {{ TimeZone }} from "quell";
        const all = Object.entries({json.dumps(offsets)});
        for (let start = 0; start < all.length; start += 100) test(all[start][0], () => {{
          for (const [name, times] of all.slice(start, start + 100)) {{
            for (const [time, offset] of Object.entries(times)) {{
              assert.ok(new TimeZone(name).offset(time * 1000) === offset, `${{name}} ${{time}}`);
            }}
          }}
        }});
        test("unknown", () => [...{json.dumps(UNKNOWN)}, "", "UTC\\0"].forEach(
          (name) => assert.throws(() => new TimeZone(name), RangeError)));""")
    assert run("test", folder).count("\tpassed\t") == 8


def test_swift(offsets, tmp_path):
    fn(None, "new", "greet", cwd=tmp_path)
    folder = tmp_path / "greet"
    (folder / "Sources" / "Greet.swift").write_text(CLOCKS)
    for old, new in (("16384", "65536"), ("pages: 1", "pages: 8"), ("_ms: 5", "_ms: 50"),
                     ("[GET, HEAD]", "[GET, POST]")):
        edit(folder, "function.yaml", old, new)
    for name in ("hello", "nobody"):
        (folder / "fixtures" / f"{name}.txt").write_text("200 text/plain\n\n")
    rows = [*offsets.items(), *((name, {WEEKS[0]: None}) for name in UNKNOWN)]
    for start in range(0, len(rows), 50):
        asked, expected = "POST /f/greet/\n\n", "200 text/plain\n\n"
        for name, times in rows[start:start + 50]:
            asked += " ".join([name, *map(str, times)]) + "\n"
            expected += "".join(f"{(time // 60 + offset + 4 * 1_440) % 10_080:05}"
                                for time, offset in times.items() if offset is not None) + ".\n"
        (folder / "fixtures" / f"{start}.http").write_text(asked)
        (folder / "fixtures" / f"{start}.txt").write_text(expected)
    assert fn(None, "test", folder).count("\tpassed\t") == 2 + 13
