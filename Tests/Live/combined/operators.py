"""The commands that run during faults, and those that the output names after them."""

import itertools
import json
import re
import threading
import time

from cluster import address
from edge.home import unique

from .judge import OTHER, Rule

ADVICE = re.compile(r"`quell (voters replace n\d|recover accept)`")
RULES = ("strict", "books/strict")
"""One for all tenants, and one of the second tenant."""


class Operator:
    """Runs `quell` on the nodes' hosts. An action takes a node and a random generator."""

    def __init__(self, sites, judge):
        self.sites, self.judge = sites, judge
        self.versions, self.deploying = itertools.count(1), threading.Lock()
        self.spare_keys, self.topics, self.earlier = [], [], {}
        self.actions = [self.deploy, self.revoke_key, self.add_topic, self.back_up,
                        self.import_list, self.repair]

    def run(self, node, *words, **variables):
        """Returns the exit code."""
        began, name = time.monotonic(), "quell " + " ".join(map(str, words[:2]))
        done = self.sites.cli(node, *words, **variables)
        code, text = done.returncode, (done.stdout + done.stderr).strip()[-300:]
        self.judge.say(f"    {node.name}$ {name}: exit {code} after "
                       f"{time.monotonic() - began:.1f} s" + (f", {text!r}" if code else ""))
        if code:
            self.judge.failed(began, node, name, f"exit {code}")
        if code < 0 or code == 70:
            self.judge.find(OTHER, f"{name} crashed: {text}")
        return code

    def prepare_keys(self):
        """Call this while the cluster is healthy."""
        while len(self.spare_keys) < 3:
            self.spare_keys.append(self.sites.home.add_key("acme"))

    def activate_rule(self, name):
        """The first version."""
        number = next(self.versions)
        self.sites.home.activate(self.sites.functions.rule(number, name))
        self.judge.rules[name] = Rule(name, number, time.monotonic())

    # Actions.

    def change_rule(self, node, name, number, *words):
        """Returns the version before, if it is known. With exit code 2, the new one is active."""
        before = self.judge.rules.pop(name, None)
        if self.run(node, "fn", *words) not in (0, 2):
            return None
        self.judge.rules[name] = Rule(name, number, time.monotonic())
        return before

    def deploy(self, node, chance):
        """A new version, or the one before the last deploy."""
        name, goes_back = chance.choice(RULES), chance.random() < 0.5
        with self.deploying:
            if (before := self.earlier.pop(name, None)) and goes_back:
                self.change_rule(node, name, before.number, "rollback", name)
                return
            number, file = next(self.versions), self.sites.folder / "rule.qfn"
            file.write_bytes(self.sites.functions.rule(number, name))
            self.earlier[name] = self.change_rule(
                node, name, number, "deploy", file, "--no-compare")

    def revoke_key(self, node, _):
        name, key = self.spare_keys.pop()
        if self.run(node, "key", "rm", name, "--tenant", "acme") == 0:
            self.judge.revoked.append((time.monotonic(), key))

    def add_topic(self, node, chance):
        mail = chance.choice(self.sites.mails)._replace(topic=unique("topic"))
        if self.run(node, "topic", "add", mail.topic, "--stream", mail.stream, "--tenant",
                    mail.tenant) == 0:
            self.topics.append(mail)

    def back_up(self, node, _=None):
        return self.run(node, "backup", "--increment", "--to", self.sites.backups)

    def import_list(self, node, chance):
        mail, people = chance.choice(self.sites.mails), [address() for _ in range(100)]
        file = self.sites.folder / f"{unique('list')}.csv"
        file.write_text("\n".join(["email", *people, ""]))
        if self.run(node, "import", "--stream", mail.stream, file, QUELL_API_KEY=mail.key) == 0:
            self.judge.acknowledged(mail, people)

    def repair(self, node, _):
        self.run(node, "repair")

    # Healing.

    def complaints(self, node):
        """The findings of `doctor`, apart from notes and from the space on this machine's disk."""
        done = self.sites.cli(node, "doctor", "--json")
        if not done.stdout:
            return [done.stderr]
        return [one["text"] for one in json.loads(done.stdout)["findings"]
                if one["kind"] not in ("good", "note") and one["cause"] != "disk_space"]

    def follow_advice(self, node):
        """Runs the command that `doctor` or `recover` names; returns it if it succeeds."""
        recover = self.sites.cli(node, "recover")
        named = ADVICE.findall(" ".join([*self.complaints(node), recover.stdout, recover.stderr]))
        # `recover accept` may lose opt-outs, so an operator tries it last.
        for command in sorted(set(named), reverse=True):
            if self.run(node, *command.split()) == 0:
                return command
        return None
