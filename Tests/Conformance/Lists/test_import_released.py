"""Every sample list is imported as by the previous release, apart from named corrections."""

import json
from collections.abc import Callable, Iterator
from pathlib import Path


from api import Api
from cluster import ROOT, Cluster, quell
from releases import RELEASED, needs_released
from sample_lists import AMBIGUOUS, CLEAR, FLAGGED, People, as_flags

# The samples whose result was wrong, by words that the changelog's newest section must contain.
CORRECTED: dict[str, list[str]] = {
    "recognized opt-out": ["a known value beside the chosen one"],
    "Substack and Salesforce": [
        f"{name} {['--stream=marketing', '--strict']}"
        for name in ("substack", "salesforce", "a time zone", "a confirmation beside a state",
                     "counts and details of opt-outs")],
}


def samples() -> Iterator[tuple[str, str, list[str]]]:
    """The name, the list and the flags of each import."""
    for name, (template, query, _) in FLAGGED.items():
        yield name, template, as_flags(query)
    for flags in (["--stream=marketing"], ["--stream=marketing", "--strict"],
                  ["--stream=*", "--reason=unsubscribe"], ["--stream=transactional"]):
        for name, template in CLEAR.items():
            yield f"{name} {flags}", template, flags
    for name, (template, _, condition) in AMBIGUOUS.items():
        yield name, template, ["--stream=marketing"]
        yield f"{name} {condition}", template, ["--stream=marketing", "--where", condition]


def result(cluster: Cluster, program: Path | None, people: People, flags: list[str]) -> object:
    """The exit code, the counts, and what is stored about each recipient."""
    done = quell("import", people.file, *flags, "--json", "--cluster", cluster.file,
                 program=program)
    summary = json.loads(done.stdout or "{}")
    stored = [
        sorted((mark["stream"], mark["topic"], mark["reason"], "until" in mark, mark.get("ref"))
               for mark in Api(cluster.node).marks(who))
        for who in people.stays + people.left]
    counts = [summary.get(name, 0) for name in ("accepted", "already", "invalid")]
    return done.returncode, counts, stored


@needs_released
def test_only_corrections_differ(fresh: Callable[..., Cluster], tmp_path: Path) -> None:
    sides = [(fresh(name="released", program=RELEASED), RELEASED), (fresh(name="new"), None)]
    for cluster, program in sides:
        done = quell("stream", "add", "login", "--class", "transactional", "--essential",
                     "--cluster", cluster.file, program=program)
        assert done.returncode == 0, done
    corrected = {name for names in CORRECTED.values() for name in names}
    unexpected = {}
    for name, template, flags in samples():
        people = People(template, tmp_path)
        before, after = (result(*side, people, flags) for side in sides)
        if (before != after) != (name in corrected):
            unexpected[name] = before, after
    assert not unexpected, "update CORRECTED if these are corrections, or a release has them"


@needs_released
def test_the_changelog_names_the_corrections() -> None:
    newest = " ".join((ROOT / "CHANGELOG.md").read_text().split("\n## ")[1].split())
    assert [words for words in CORRECTED if words not in newest] == []
