"""Row runtimes: CPU time per request of the same JavaScript handlers in Quell, njs and Deno.

Quell resets a sandbox for each request. njs is also an interpreter, without a sandbox. Deno
compiles to machine code, and all its requests share one heap.
"""

import contextlib
import dataclasses
import hashlib
import hmac
import json
import shutil
from pathlib import Path

import cluster
import rounds
from deployed import deploy, new_rule, told
from drivers import write_requests, wrk
from processes import Failed, Server, processor_seconds, tool
from scripted import DENIED, path
from session import Row, Session, middle, paired
from tolerances import CPU_BOUND

HANDLERS = Path(__file__).with_name("Runtimes")
NJS_MODULE = Path("/usr/lib/nginx/modules/ngx_http_js_module.so")
MARKED = Path("/usr/share/javascript/marked/marked.umd.js")


def events(size: int) -> str:
    """A provider's webhook of about this many bytes; one event in twenty is a bounce."""
    def event(n: int) -> dict:
        digits = hashlib.sha512(b"%d" % n).hexdigest()
        return {
            "email": f"reader{n}@example.com", "timestamp": 1_700_000_000 + n,
            "event": "delivered" if n % 20 else "bounce", "category": ["spring-sale"],
            "sg_event_id": digits[:32], "sg_message_id": digits[32:72] + ".filter0001.1",
            "ip": "192.0.2.7", "tls": 1, "response": f"250 2.0.0 OK queued as {n}",
            "smtp-id": f"<{digits[72:104]}@mail.example.com>"}
    return json.dumps([event(n) for n in range(round(size / len(json.dumps(event(1)))))])


@dataclasses.dataclass
class Case:
    """A function whose name starts with that of its handler, and the request to it."""

    title: str
    name: str
    body: str = ""
    query: str = ""
    limits: str = ""
    connections: int = 16
    module: str = "handlers.mjs"
    domains: int = 0
    """The size of the list that `domains.mjs` reads. njs would build it anew for each request."""
    least_speed: float | None = None
    """The goal beside release 0.9.0, if it is more than keeping up."""


def listing(count: int, least_speed: float | None = None) -> Case:
    """The handler that looks a name up among so many domains."""
    return Case(f"a lookup in {count:,} domains", f"listed-{count}", query="?mail7.example",
                limits=", memory_pages: 256", module="domains.mjs", domains=count,
                least_speed=least_speed)


LARGE = ", request_bytes: 1081344, memory_pages: 256"
BUNDLED_DOMAINS = 9_000
"""Many more would not fit into a bundle, so a longer list repeats them with subdomains."""
LETTER = "# Spring sale\n\n" + "".join(
    f"## Part {n}\n\nSave **{n}0%** on [all of these](https://shop.example/p?id={n}) until "
    "*Friday*, while stocks last:\n\n- Shoes & boots\n- Coats, with the code `SPRING`\n\n"
    for n in range(13))
CASES = (
    Case("hello", "hello", least_speed=1.2),
    Case("a JSON webhook of 2 KB", "hook", events(2_000)),
    Case("a JSON webhook of 500 KB", "hook-large", events(500_000), limits=LARGE, connections=2),
    Case("an HMAC of 2 KB", "sign", events(2_000), least_speed=1.7),
    Case("a page", "page", query="?name=Ada%20%3CL%3E"),
    Case("2 KB of Markdown, with the library marked", "letter", json.dumps(LETTER),
         module="markdown.mjs", connections=2),
    listing(9_000, least_speed=2))
MOST_TIMES = 1.5
"""What a small call may cost in a large memory, as a multiple of its cost in a small one."""


def modules(session: Session) -> Path:
    """A copy of Runtimes/, and Debian's marked as a module that each runtime can import."""
    if not MARKED.exists():
        raise Failed("marked is missing; run `Scripts/setup.sh bench`")
    folder = shutil.copytree(HANDLERS, session.dir / "modules")
    (folder / "marked.mjs").write_text(
        "var marked = {};\n(function (module, exports) {\n"
        f"{MARKED.read_text()}\n}})({{}}, marked);\nexport default marked;\n")
    return folder


class Njs(Server):
    """nginx as one process."""

    def __init__(self, folder: Path, port: int, sources: Path) -> None:
        if not NJS_MODULE.exists():
            raise Failed("njs is missing; run `Scripts/setup.sh bench`")
        folder.mkdir()
        temporary = "".join(f"{name}_temp_path {folder}/{name};"
                            for name in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        locations = "".join(f"location /f/{name} {{ js_content njs.{name}; }}"
                            for name in ("hello", "hook", "sign", "page"))
        # njs runs all imports of a location for each request, so only this one has the library.
        locations += (f"location /f/letter {{ js_import letter from {sources}/njs-markdown.mjs; "
                      "js_content letter.letter; }")
        (folder / "nginx.conf").write_text(f"""
            load_module {NJS_MODULE};
            daemon off; master_process off; pid {folder}/pid; error_log stderr error; events {{}}
            http {{
                access_log off; keepalive_requests 1000000000; client_body_buffer_size 1m;
                {temporary} js_path {sources}; js_import njs from {sources}/njs.mjs;
                server {{ listen 127.0.0.1:{port}; {locations} }}
            }}""")
        super().__init__("njs", [
            tool("nginx"), "-p", folder, "-e", "stderr", "-c", folder / "nginx.conf"],
            port, folder / "log")


class Deno(Server):
    """Runtimes/deno.mjs."""

    def __init__(self, folder: Path, port: int, sources: Path) -> None:
        folder.mkdir()
        super().__init__("deno", [
            "env", f"DENO_DIR={folder}", "DENO_NO_UPDATE_CHECK=1", tool("deno"), "run",
            "--allow-net=127.0.0.1", sources / "deno.mjs", port], port, folder / "log")


def deploy_case(session: Session, node: cluster.Node, case: Case) -> None:
    """Its smoke request has no body, so it does not reach the handler."""
    folder, handler = session.dir / case.name, case.name.partition("-")[0]
    shutil.copytree(session.dir / "modules", folder)
    (folder / "domains.json").write_text(json.dumps({
        "domains": [f"mail{n}.example" for n in range(min(case.domains, BUNDLED_DOMAINS))],
        "subdomains": [f"s{n}." for n in range(1, case.domains // BUNDLED_DOMAINS)]}))
    (folder / "index.js").write_text(f"""import {{ {handler} }} from "./{case.module}";
        export default {{ fetch: (request, env, ctx) =>
          ctx.path === "smoke" ? new Response("") : {handler}(request) }};""")
    (folder / "smoke.http").write_text("GET smoke\n")
    (folder / "function.yaml").write_text(
        f"name: {case.name}\nversion: 1.0.0\nkind: http\nheaders: [X-Signature]\n"
        f"limits: {{deadline_ms: 50{case.limits}}}\nsmoke: [{{request: smoke.http}}]\n"
        "build: {entry: index.js}\n")
    deploy(session, node, folder)


def requests_of(session: Session, case: Case, ports: list[int]) -> Path:
    """The file for wrk, once the servers have given the same response to its request."""
    method, target = "POST" if case.body else "GET", f"/f/{case.name}/{case.query}"
    signature = hmac.new(b"example-key", case.body.encode(), "sha256").hexdigest()
    answers = [cluster.call(f"127.0.0.1:{port}", method, target, case.body or None,
                            {"X-Signature": signature}) for port in ports]
    if {(answer.status, answer.body) for answer in answers} != {(200, answers[0].body)}:
        raise Failed(f"the runtimes answer {case.title} with {answers}; nothing is timed")
    return write_requests(
        session.dir / f"{case.name}.txt", [target], method, case.body,
        f"X-Signature: {signature}" if case.body else "")


def micros(session: Session, pid: int, port: int, requests: Path, connections: int) -> float:
    """The server's CPU time for each request of one round."""
    before = processor_seconds(pid)
    count = wrk(port, requests, connections, session.seconds).requests
    return (processor_seconds(pid) - before) / count * 1e6


def case_rows(session: Session, node: cluster.Node, others: list[Server], case: Case) -> list[Row]:
    """A row for each other runtime, or only Quell's figures beside another build."""
    deploy_case(session, node, case)
    others = [] if case.domains else others
    servers = [(node.pid, cluster.split(node.http)[1]), *((one.pid, one.port) for one in others)]
    requests = requests_of(session, case, [port for _, port in servers])

    def one_round() -> list[float]:
        return [micros(session, *server, requests, case.connections) for server in servers]
    # Deno compiles a handler while it runs.
    rounds.warm_up(one_round)
    ours, *theirs = map(list, zip(*rounds.repeated(one_round, session.rounds), strict=True))
    told(node, case.name)
    rows = [paired("runtimes", f"CPU time of {case.title} | {other.name}",
                   rounds.Paired(taken, ours), "us")
            for other, taken in zip(others, theirs, strict=True)] or [own_row(case.title, ours)]
    if case.least_speed:
        rows[0].least_speed = case.least_speed
        rows[0].goal = f"{case.least_speed} times as fast as 0.9.0"
    else:
        rows[0].tolerance, rows[0].goal = CPU_BOUND, "previous release"
    return rows


def own_row(title: str, taken: list[float], **goal: object) -> Row:
    """A row without a reference."""
    return Row("runtimes", f"CPU time of {title}", f"{middle(taken):,.4g} us",
               figures={"micros": taken}, samples=taken, unit="us", **goal)


def rule_row(session: Session, node: cluster.Node) -> Row:
    """A single check of an address that the example `role-accounts` allows."""
    deploy(session, node, new_rule(session, "roles"))
    key, allowed = f"Bearer {node.cluster.api_key}", path(b"ada@mail.example.com")
    decisions = [cluster.call(node.http, "GET", target, headers={"Authorization": key})
                 .json()["results"][0]["decision"] for target in (allowed, path(DENIED[0]))]
    if decisions != ["allow", "deny"]:
        raise Failed(f"the rule decides {decisions}")
    requests = write_requests(session.dir / "rule.txt", [allowed], header=f"Authorization: {key}")
    port = cluster.split(node.http)[1]
    taken = rounds.repeated(lambda: micros(session, node.pid, port, requests, 16), session.rounds)
    told(node, "check")
    return own_row("a check through a rule", taken, tolerance=CPU_BOUND)


def memory_rows(session: Session, node: cluster.Node) -> list[Row]:
    """A small call to a function with a large memory, beside the same handler with a small one."""
    port = cluster.split(node.http)[1]

    def deployed(case: Case) -> Path:
        deploy_case(session, node, case)
        return requests_of(session, case, [port])

    def row(title: str, ordinary: Path, large: Path) -> Row:
        def one_round() -> list[float]:
            return [micros(session, node.pid, port, one, 16) for one in (ordinary, large)]
        one_round()
        taken = zip(*rounds.repeated(one_round, session.rounds), strict=True)
        measured = rounds.Paired(*map(list, taken))
        made = paired("runtimes", f"CPU time of a small call {title} | an ordinary call", measured,
                      "us", f"<= {MOST_TIMES}", lambda ratio: ratio <= MOST_TIMES)
        return dataclasses.replace(made, samples=measured.ratios, unit="x", most=MOST_TIMES)
    calm, busy = (Case("a webhook", name, "[]", limits=LARGE) for name in ("hook-a", "hook-b"))
    small = deployed(calm), deployed(busy)
    if cluster.call(node.http, "POST", f"/f/{busy.name}/", events(1_000_000)).status != 200:
        raise Failed("the large request failed")
    return [row("after one of 1 MB", *small),
            row("with 36,000 domains at its top level", *map(deployed, map(listing, (10, 36_000))))]


def runtime_rows(session: Session) -> list[Row]:
    """runtimes: CPU time of JavaScript handlers beside njs, and beside Deno if it is installed."""
    kinds = [] if rounds.is_beside else [Njs, Deno] if shutil.which("deno") else [Njs]
    if kinds == [Njs]:
        session.say("deno is not in PATH, so it is left out")
    sources = modules(session)
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(session.node("--worker-threads", "1"))
        others = [stack.enter_context(session.server(kind, sources)) for kind in kinds]
        rows = [row for case in CASES for row in case_rows(session, node, others, case)]
        return [*rows, rule_row(session, node), *memory_rows(session, node)]
