"""A newcomer gets from a new installation to production with the manual's first six pages.

test_tour.py runs the quick start, and Tests/Live/test_debian.py the commands that need systemd.
"""

import json
import re
from pathlib import Path

from api import Api, one_click
from cluster import ROOT, eventually
from journey import blocks, installed, section, steps

NEEDS_TENANT = re.compile(
    r"quell (?:(?:key|stream|topic|link-key|fn secret) (?:add|set|list|rm)|pages|retention"
    r"|addresses (?:on|off|status))\b.*")


def test_from_install_to_production(tmp_path: Path) -> None:
    with installed(tmp_path) as site:
        site.replacements |= {"-o quell -g quell ": ""}
        site.add_starter_tenant()
        site.follow("concepts/data-model.md")
        (tmp_path / "unsubscribed.csv").write_text("email,reason\nbob@example.com,unsubscribe\n")
        site.follow("operating/deploy.md", "Keys for commands")

        # The requests must also work for a reader who has created no topic.
        _, prepared, checked = (
            site.type(command) for heading in ("Prepare a batch over HTTP", "Check without a link")
            for command, _ in steps("sending/overview.md", heading))
        results = json.loads(prepared)["results"]
        assert [one["reason"] for one in results] == [None, "unsubscribe", "invalid"]
        assert json.loads(checked)["results"][0]["decision"] == "allow"
        site.follow("sending/overview.md", "Topics in the examples")
        assert one_click(site.node, results[0]["url"].split("/u/")[1]).status == 200
        assert Api(site.node).decision("ada@example.com") == "deny"
        assert Api(site.node).decision("ada@example.com", "transactional", "*") == "allow"

        suppress = "quell suppress cy@example.com --stream marketing"
        advice, = re.findall("`(quell key add .*?)`", site.run(suppress).stderr)
        site.type(f"QUELL_API_KEY=$(sudo {advice.replace('NAME', 'support')}) {suppress}")

        (create, _), (verify, _) = steps("operating/backup.md", "Schedule backups")
        site.type(create)
        setting, = blocks(section("operating/backup.md", "Schedule backups"), "yaml")
        site.restart(setting + "backup_every: 1m\n")  # Otherwise the node first waits a minute.
        # The file appears while the node is still busy, and would refuse the manual backup.
        eventually(lambda: "a scheduled backup was made" in site.node.log.read_text(),
                   "the end of the first scheduled backup")
        assert any(tmp_path.glob("mnt/**/*.qbk"))
        site.type(verify)
        site.follow("operating/backup.md", "Back up manually")

        site.follow("operating/monitoring.md")
        site.type(steps("operating/monitoring.md")[-1][0])
        assert "Unsubscribing works" in next(tmp_path.glob("var/**/status.html")).read_text()


def test_each_page_of_the_path_links_to_the_next() -> None:
    pages = re.findall(r"(?m)^\d\. \[.*?\]\((.*?)\)", section("README.md"))
    assert len(pages) == 6
    for page, following in zip(pages, pages[1:], strict=False):
        links = re.findall(r"Next\b[^[]*\[[^]]+\]\(([^)#]+)", section(page))
        assert Path(following).name in [Path(link).name for link in links], page


def test_guides_name_the_tenant() -> None:
    """Only the demo cluster has a default tenant."""
    commands = [
        f"{page.name}: {command}"
        for folder in ("concepts", "sending", "functions", "operating", "compliance")
        for page in (ROOT / "Docs" / folder).glob("*.md")
        for block in blocks(page.read_text(), "(?:console|sh)")
        for command in NEEDS_TENANT.findall(block.replace("\\\n", ""))]
    assert len(commands) > 30
    assert [one for one in commands if not re.search("--tenant|--scopes (signup|feed)", one)] == []
