"""The JavaScript engine without a node, for tests that need thousands of calls or two engines.

Runtime/FunctionHost/Script.swift is the real host, and Docs/reference/abi.md specifies the bytes.
"""

import ctypes
import functools
import hashlib
import hmac
import importlib
import struct
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ENGINE = ROOT / ".build" / "javascript" / "engine.wasm"
LINK, CHECK, HTTP, FORWARD = 1, 2, 3, 4
HASHES = {1: "sha1", 2: "sha256", 3: "sha384", 4: "sha512"}
THREW = -5
PAGE_BYTES = 65_536


class NotLoaded(Exception):
    """The top level of a script failed."""


@functools.cache
def runtime():
    """wasmtime's bindings, and an engine of theirs."""
    sys.path.insert(0, str(ROOT / ".build" / "wasmtime"))
    try:
        wasmtime = importlib.import_module("wasmtime")
    finally:
        sys.path.pop(0)
    return wasmtime, wasmtime.Engine()


@functools.cache
def compiled(path):
    wasmtime, engine = runtime()
    return wasmtime.Module.from_file(engine, str(path))


def pairs(*items):
    """Headers or variables, as a field holds them."""
    return b"".join(
        struct.pack("<BH", len(name), len(value)) + name + value for name, value in items)


def request(fields, kind=HTTP, is_rehearsal=False):
    """A request with these fields, by tag."""
    header = struct.pack(
        "<4sHHQ28xI15xB", b"QLL1", 1, kind, 1_700_000_000_000, len(fields), is_rehearsal)
    return header + b"".join(
        struct.pack("<HHI", tag, 0, len(value)) + value for tag, value in fields.items())


def body_of(response):
    """The body, which is the second field."""
    assert isinstance(response, bytes), response
    at = 40 + struct.unpack_from("<I", response, 36)[0]
    return response[at + 8:at + 8 + struct.unpack_from("<I", response, at + 4)[0]]


class Script:
    """A loaded script. Unless it `is_warm`, every call starts from what the top level left."""

    def __init__(self, source, engine=ENGINE, kind=HTTP, pages=128, request_bytes=17_408,
                 response_bytes=16_384, is_warm=False):
        wasmtime, shared = runtime()
        self.kind, self.is_warm, self.needs_reset, self.lines = kind, is_warm, False, []
        self.store = wasmtime.Store(shared)
        self.store.set_limits(memory_size=pages * PAGE_BYTES)
        module, linker = compiled(engine), wasmtime.Linker(shared)
        for wanted in module.imports:
            function = getattr(self, f"host_{wanted.name}", lambda *_: -1)
            linker.define_func("quell1", wanted.name, wanted.type, function)
        self.exports = linker.instantiate(self.store, module).exports(self.store)
        self.memory = self.exports["memory"]
        self.base = ctypes.addressof(self.memory.data_ptr(self.store).contents)
        text = source.encode()
        place = self.export("prepare", request_bytes, response_bytes, len(text))
        if not place:
            raise NotLoaded("out of memory")
        self.write(place, text)
        if self.export("load", kind, 1, pages * PAGE_BYTES, "subtle" in source) != 0:
            raise NotLoaded(self.report())
        self.request_at, self.request_bytes, self.response_at = struct.unpack(
            "<3I", self.read(self.export("io"), 12))
        self.image = self.read(0, self.memory.data_len(self.store))

    def export(self, name, *arguments):
        return self.exports[f"quell_{name}"](self.store, *map(int, arguments))

    def read(self, place, count):
        return ctypes.string_at(self.base + place, count)

    def write(self, place, content):
        ctypes.memmove(self.base + place, content, len(content))

    def report(self):
        return self.read(self.export("report"), 1024).partition(b"\0")[0].decode(errors="replace")

    def host_log(self, level, place, count):
        self.lines.append((level, self.read(place, count)))
        return 0

    def host_digest(self, algorithm, place, count, result):
        digest = hashlib.new(HASHES[algorithm], self.read(place, count)).digest()
        self.write(result, digest)
        return len(digest)

    def host_hmac(self, algorithm, key, key_count, place, count, result):
        digest = hmac.digest(self.read(key, key_count), self.read(place, count), HASHES[algorithm])
        self.write(result, digest)
        return len(digest)

    def call(self, encoded):
        """The response's bytes, an exception's report as text, or another failure's number."""
        assert len(encoded) <= self.request_bytes
        if self.needs_reset:
            ctypes.memset(self.base, 0, self.memory.data_len(self.store))
            self.write(0, self.image)
        self.lines = []
        self.write(self.request_at, encoded)
        length = self.export("handle", self.kind, len(encoded))
        self.needs_reset = length < 0 or not self.is_warm
        if length < 0:
            return self.report() if length == THREW else length
        return self.read(self.response_at, length)
