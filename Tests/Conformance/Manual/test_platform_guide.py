"""A customer of "Run a platform" signs up, leaves, and takes its opt-outs to another cluster."""

import json
from pathlib import Path

from api import Api
from cluster import eventually
from journey import Installation, installed, steps
from subscriber import put

# The reason, stream and topic of each recipient's suppression.
STOPPED = {
    "law@example.com": ("legal", "*", "*"),
    "dead@example.com": ("hard_bounce", "*", "*"),
    "angry@example.com": ("complaint", "*", "*"),
    "blocked@example.com": ("manual", "transactional", "*"),
    "zoë@müller.example": ("unsubscribe", "marketing", "news"),
    "away@example.com": ("pause", "marketing", "*"),
    "back@example.com": ("unsubscribe", "marketing", "news"),
    "picky@example.com": ("unsubscribe", "marketing", "*"),
    "wavering@example.com": ("unsubscribe", "marketing", "news"),
    "erin@example.com": ("erasure", "*", "*")}
LISTED = [*STOPPED, "new@example.com", "staff@corp.example"]
UNLISTED = "ada@example.com"  # The guide suppresses this recipient.
SCOPES = [("marketing", "news"), ("marketing", "offers"), ("transactional", "*")]


def set_up(site: Installation, tenant: str) -> Api:
    """Gives a starter tenant topics, domain rules, and a key that can import exceptions."""
    for topic in ("news", "offers"):
        site.type(f"quell topic add {topic} --stream marketing --tenant {tenant}")
    site.type(f"quell tenant domain-rules {tenant} on")
    key = site.type(f"quell key add all --tenant {tenant} --scopes check,suppress,consent,import")
    site.node.wait_ready()
    return Api(site.node, key.strip())


def collect_opt_outs(api: Api) -> None:
    # This history exceeds the 64 KiB of an imported row.
    for _ in range(20):
        api.suppress("wavering@example.com")
        evidence = {"method": "form", "text": "x" * 3_500}
        assert put(api, "wavering@example.com", {"news": True}, evidence=evidence).status == 200
    for who, (reason, stream, topic) in STOPPED.items():
        api.suppress(who, stream, topic, reason)
    for who in ("back", "picky", "new"):
        assert put(api, f"{who}@example.com", {"news": True}).status == 200
    api.ok("POST", "/v1/suppressions", {"domain": "corp.example", "stream": "marketing"})


def answers(api: Api) -> dict[str, object]:
    """Each recipient's decisions, and the ends of its temporary suppressions."""
    return {who: ([api.decision(who, *scope) for scope in SCOPES],
                  [mark["until"] for mark in api.marks(who) if mark.get("until")])
            for who in [*LISTED, UNLISTED]}


def check_the_day(site: Installation, printed: dict[str, str]) -> None:
    """The effects of the commands that the application has run with its own keys."""
    api = Api(site.node, (site.folder / "acme.key").read_text().strip())
    decisions = [api.decision(f"{who}@example.com") for who in ("angry", "ada", "erin", "new")]
    assert decisions == ["deny", "deny", "deny", "allow"]
    keys = json.loads(site.type("QUELL_ADMIN_KEY=@web2.key quell key list --tenant acme --json"))
    assert [key["name"] for key in keys["keys"] if not key["revoked"]] == ["app2", "data", "grace"]
    for refused in ("@web.key quell tenant list", "@web2.key quell tenant rm acme --yes"):
        assert site.run(f"QUELL_ADMIN_KEY={refused}").returncode == 77
    assert (site.folder / "records.ndjson").read_text().count('"reason"') == 2
    assert "marketing" in printed["show"] and "erasure" in printed["erase"]
    assert set(printed) >= {"tenant", "import", "topic", "suppress", "stats", "export", "key"}


def follow_the_guide(site: Installation) -> dict[str, object]:
    """Runs every command of the page; returns the answers from before the departure."""
    site.become_admin()
    (site.folder / "customers.csv").write_text("\n".join(["email", *LISTED]))
    (site.folder / "unsubscribed.csv").write_text("email\nangry@example.com\n")
    (site.folder / "recovery.key").symlink_to(site.config.parent / "keys" / "recovery.key")
    printed = {}
    for line, shown in steps("operating/platform.md"):
        command = line.removeprefix("(umask 077; ")
        if command.startswith("quell key add departure"):
            check_the_day(site, printed)
            api = set_up(site, "acme")
            collect_opt_outs(api)
            before = answers(api)
            assert "not name 10 suppressed" in site.run("quell tenant export acme").stderr
        if command == "quell tenant rm acme":
            site.type("QUELL_API_KEY=@departure.key quell addresses list --json > listed.ndjson")
        if command.startswith("quell tenant purge"):
            assert "no longer be matched" in site.run(command).stderr
            # It exits with 2 until the node has finished.
            eventually(lambda typed=command: site.run(f"{typed} --yes").returncode == 0, "purged")
        elif "@web.key" in command or "@data.key" in command:
            printed[command.split()[2]] = site.type(f"(unset QUELL_ADMIN_KEY; {line})", shown)
            site.node.wait_ready()
        elif " export " in command:
            done = site.run(command)
            assert done.returncode == 0 and "not name 1 suppressed recipient," in done.stderr, done
        else:
            site.type(line, shown)
    assert not [key.name for key in site.folder.glob("*.key") if key.stat().st_mode & 0o077]
    assert api.send("GET", "/v1/check").status == 401
    assert site.run("quell tenant restore acme").returncode != 0
    return before


def test_from_sign_up_to_purge(tmp_path: Path) -> None:
    """Afterwards, each file alone reproduces the suppressions of the recipients that it names."""
    with installed(tmp_path / "old") as old:
        before = follow_the_guide(old)
    lines = (old.folder / "acme.ndjson").read_text().splitlines()
    assert max(map(len, lines)) > 65_536
    (old.folder / "array.json").write_text(json.dumps(list(map(json.loads, lines)), indent=2))
    with installed(tmp_path / "new") as new:
        new.become_admin()
        for file, unnamed, rejected in [
                ("acme.ndjson", UNLISTED, 1), ("array.json", UNLISTED, 1),
                ("suppressed.csv", UNLISTED, 0), ("suppressions.ndjson", "erin@example.com", 1),
                ("listed.ndjson", "erin@example.com", 1)]:
            new.type(f"quell tenant add {Path(file).stem} --starter")
            api = set_up(new, Path(file).stem)
            done = new.run(
                f"QUELL_API_KEY={api.key} quell import ../old/{file} --strict --domain-rules")
            assert f" {rejected} rejected" in done.stdout, done
            assert answers(api) == before | {unnamed: (["allow"] * 3, [])}, done
