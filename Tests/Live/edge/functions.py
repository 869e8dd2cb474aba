"""The rules and the function that the edge tests deploy, each built once and then edited."""

import re

from cluster import address
from fn import artifact, seed, unpacked
from scripts import project, run

RULE = """
    export default {
      check: (message) => message.address.local.startsWith("forbidden000.") ? "deny" : "allow",
    };"""
RULE_MANIFEST = "sees: [address]\nclasses: [marketing]\nlimits: {deadline_ms: 50}"
STOP = """
    export default {
      async fetch(request, env, ctx) {
        const text = await request.text();
        if (text) ctx.suppress(JSON.parse(text));
        return new Response("stopped");
      },
    };"""
STOP_MANIFEST = """
capabilities: {stage: [suppress]}
limits: {staged_effects: 1, deadline_ms: 50}
routes: [{path: /f/stop/*, methods: [POST]}]"""


def forbidden(number):
    """A new address that only this version of a rule denies."""
    return address(f"forbidden{number:03}")


class Functions:
    """Makes signed artifacts for one cluster."""

    def __init__(self, cluster):
        self.cluster, self.folder = cluster, cluster.dir.parent / "functions"
        self.parts = {}
        for folder in self.projects():
            run("build", folder)
            built = next((folder / ".build").glob("*.qfn"))
            self.parts[folder.name] = unpacked(built.read_bytes()[:-1])

    def projects(self):
        """Writes the functions' folders."""
        stop = project(self.folder, "stop", STOP, STOP_MANIFEST)
        (stop / "fixtures" / "smoke.http").write_text("POST ok\n")
        return project(self.folder, "check", RULE, RULE_MANIFEST), stop

    def signed(self, *parts):
        return artifact(*parts, seed(self.cluster), self.folder)[0]

    def rule(self, number, name="strict", classes="marketing"):
        """A version that denies `forbidden(number)`. A tenant's rule is named `TENANT/NAME`."""
        manifest, script, smoke = self.parts["check"]
        manifest = manifest.replace(b"name: check", f"name: {name}".encode())
        manifest = manifest.replace(b"marketing", classes.encode())
        return self.signed(manifest, script.replace(b"forbidden000", b"forbidden%03d" % number),
                           smoke)

    def stop(self, name):
        """A function that stores the suppression in the body of `POST /f/NAME/`."""
        manifest, script, smoke = self.parts["stop"]
        return self.signed(re.sub(rb"\bstop\b", name.encode(), manifest), script, smoke)
