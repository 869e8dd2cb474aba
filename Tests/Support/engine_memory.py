"""Ways to fill a script's memory, and how much of each fitted in the previous release."""

import json

from bare_engine import CHECK, FORWARD, HTTP, NotLoaded, Script, request

EVENT = '{"email":"reader@example.com","event":"bounce","at":1700000000},'
METHODS = """at concat copyWithin entries every fill filter find findIndex findLast flat flatMap
    forEach includes indexOf join keys lastIndexOf map pop push reduce reverse shift slice some sort
    splice unshift values charAt codePointAt endsWith match matchAll normalize padEnd padStart
    repeat replace replaceAll search split startsWith substring trim abs ceil floor max min pow
    round sign sqrt add clear delete get has set all any race assign create freeze""".split()
FUNCTIONS = ";".join(
    f"function f{n}(a) {{ return a.{name}({{ p{n}: /{n}/ }}, 't{n}') }}"
    for n, name in enumerate(METHODS * 2))
LARGE = "kept = new Uint8Array(16 * n)"
OBJECTS = "for (let i = 0; i < n; i++) kept.push({ i, text: 'x' + i })"
# Where the statement runs, the statement, and 98% of the largest n that fitted into 12 pages.
CASES = {
    "objects": ("fetch", OBJECTS, 2085),
    "one buffer": ("fetch", LARGE, 11007),
    "one buffer and crypto": ("fetch", f"crypto.subtle; {LARGE}", 10756),
    "many methods": (
        "fetch", f"if (!n) {{ {';'.join(f'kept.{name}()' for name in METHODS)} }} {LARGE}", 10944),
    "small, then large": (
        "fetch", "for (let i = 0; i < n; i++) kept.push([i]); kept = 0; new Uint8Array(100 * n)",
        1505),
    "cycles": (
        "fetch", f"{OBJECTS}; for (let i = 0; i < 3000; i++) {{ let o = {{}}; o.o = o }}", 968),
    "suppressions": (
        "fetch", "while (n--) ctx.suppress({ address: 'a@example.com', reason: 'manual' })", 1544),
    "a response": ("fetch", "kept = new Response('x'.repeat(16 * n))", 5503),
    "a body": ("fetch", f"await new Response('[' + '{EVENT}'.repeat(n) + '0]').json()", 1148),
    "a body that C declines at its end": ("fetch", f"""await new Response(
        '["é",' + '{EVENT}'.repeat(n) + '['.repeat(70) + ']'.repeat(71)).json()""", 686),
    "a long script": ("fetch", f"{FUNCTIONS}; {LARGE}", 10066),
    "a long script with crypto": ("fetch", f"crypto.subtle; {FUNCTIONS}; {OBJECTS}", 1387),
    "a long rule": ("check", f"{FUNCTIONS}; {LARGE}", 16558),
    "base64": ("fetch", "atob(btoa('\\xe9'.repeat(16 * n)))", 3433),
    "objects at the top level": ("top", OBJECTS, 2085),
    "one buffer at the top level": ("top", LARGE, 11007),
    "objects of a rule": ("check", OBJECTS, 2838),
    "one buffer of a rule": ("check", LARGE, 24209),
    "one buffer of a rule with the library": ("check", f"URL; {LARGE}", 11007),
    "one buffer of a forwarder": ("forward", LARGE, 11007),
}
# Bodies that make one array or string grow: how a script reads them, its pages, the body's value,
# and values of n that fitted only because a page happened to end in the right place.
BODIES = {
    "numbers": ("await r.json()", 31, lambda n: [1] * n, [49_200]),
    "numbers as text": ("JSON.parse(await r.text())", 31, lambda n: [1] * n, [49_200]),
    "escapes as text": (
        "JSON.parse(await r.text())", 40, lambda n: ["a\n" * n], [115_400, 129_000, 142_600]),
}


def fitting_bodies(engine, name, sizes):
    """Those values of n for which the body fits."""
    statement, pages, make, _ = BODIES[name]
    source = f"export default{{async fetch(r){{{statement};return new Response()}}}}"
    script = Script(source, engine, pages=pages, request_bytes=600_000)
    return {n for n in sizes
            if isinstance(script.call(request({3: json.dumps(make(n)).encode()})), bytes)}


def fits(engine, name, n):
    """Whether the case runs with this n."""
    place, statement, _ = CASES[name]
    start = f"let n = {n}, kept = []; {statement};"
    if place == "fetch":
        source = f"export default {{ async fetch(_, __, ctx) {{ {start} return new Response }} }}"
    else:
        # A rule that names Response gets the whole library.
        result = "new Response" if place == "top" else "0"
        source = f"{start} export default {{ fetch: () => {result}, check() {{}}, forward() {{}} }}"
    kind = {"check": CHECK, "forward": FORWARD}.get(place, HTTP)
    try:
        script = Script(source, engine, kind, pages=12, response_bytes=65_536)
    except NotLoaded as error:
        assert "out of memory" in str(error)
        return False
    result = script.call(request({})) if kind == HTTP else b""
    assert isinstance(result, bytes) or "out of memory" in result, result
    return isinstance(result, bytes)


def most(engine, name):
    """The largest n that fits, to within half a percent."""
    low, high = 1, 1 << 15
    while high - low > 1 + low // 200:
        middle = (low + high) // 2
        low, high = (middle, high) if fits(engine, name, middle) else (low, middle)
    return low
