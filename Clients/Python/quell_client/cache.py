"""Allows that are kept in this process, for as long as a node proves that it would repeat them.

A node allows only while it holds its lease, and has by then taken back, on the same connection,
whatever has changed. So each allow that comes proves all that are kept, as of the moment when its
question left. Where that is too long ago, one of the caller's own people is asked about again. A
silence proves nothing, and neither does a PING, which needs no lease.

The feed would not do: it tells of marks, but not of a deployed function, a setting or a key. Denies
are not kept: RESP has no reason for them, and some end by themselves without a word.
"""

import asyncio
import itertools
import os
import ssl
import urllib.parse
from typing import Dict, List, NamedTuple, Optional, Sequence, Tuple

from .answers import boot_seconds
from .connection import Broken
from .dialing import Dialer
from .tracking import KEY_BYTES, Tracking

# For so long a proof counts: the longest that a node which stands still is believed.
PROOF_SECONDS = 1.0
# After a failure, before the next node is tried.
REST_SECONDS = 1.0

# By place in the question: as of when somebody is allowed, or None where the node did not allow.
Found = Dict[int, Optional[float]]


class Forks:
    """Counts forks, for parent and child alike: either could read what was meant for the other."""

    count = 0

    @classmethod
    def note(cls) -> None:
        """Called before each fork."""
        cls.count += 1


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=Forks.note)


class Cache(NamedTuple):
    """Has a client keep allows until a node takes them back.

    - `nodes`: `redis://HOST:PORT` of RESP listeners of full nodes, or `rediss://` of a proxy
    - `size`: how many allows are kept at most; with one more, it begins anew
    """

    nodes: Sequence[str]
    size: int = 100_000


class KeptAllows:
    """Says whom it can allow; about all others the caller asks as if there were no cache."""

    def __init__(self, cache: Cache, key: str, tls: Optional[ssl.SSLContext]) -> None:
        if isinstance(cache.nodes, str) or not cache.nodes or cache.size < 1:
            raise ValueError("a cache has a list of nodes, and a size above 0")
        self._nodes = itertools.cycle([listener(url, tls) for url in cache.nodes])
        self._key, self._size = key, cache.size
        self._link: Optional[Tracking] = None
        self._loop: Optional[asyncio.AbstractEventLoop] = None
        self._rests_until = 0.0
        self._wrote_at = float("-inf")
        self._forks, self._process = Forks.count, os.getpid()
        self.hits = 0

    async def look(
            self, addresses: List[str], stream: str, topic: str, patience: float,
            fresh_for: float) -> Found:
        """What is kept, and what the node says of the others within `patience` seconds."""
        if self._loop is not asyncio.get_running_loop() or self._process != os.getpid():
            # Nobody hears the connection of a loop that has ended, and a parent's is not ours.
            self._process = os.getpid()
            self._loop, self._link, self._turn = asyncio.get_running_loop(), None, asyncio.Lock()
        # In one turn the loop reads what has come, and only the next one is surely behind that.
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        if self._forks != Forks.count:
            self._forks = Forks.count
            if self._link is not None:
                self._link.end()
        keys = keys_of(addresses, stream, topic)
        # No answer is to be handed out with most of its life behind it.
        since = max(boot_seconds() - min(PROOF_SECONDS, fresh_for / 2), self._wrote_at)
        kept = self._proved(keys, since)
        heard: Found = {}
        if len(kept) < len(keys):
            try:
                heard = await asyncio.wait_for(self._fetch(keys, since), patience)
            except (asyncio.TimeoutError, Broken, OSError, UnicodeError):
                return {}
            kept = self._proved(keys, since)
        self.hits += len(kept.keys() - heard.keys())
        return {**kept, **heard}

    def wrote(self) -> None:
        """This client has suppressed somebody: no proof from before counts."""
        self._wrote_at = boot_seconds()

    def leave(self) -> None:
        """Forgets all, and goes to the next node in a while."""
        is_ours = self._loop is asyncio.get_running_loop() and self._process == os.getpid()
        if self._link is not None and is_ours:
            self._link.end()
        self._link, self._rests_until = None, boot_seconds() + REST_SECONDS

    def _proved(self, keys: Dict[int, bytes], since: float) -> Found:
        link = self._link
        if link is None or link.proved_at < since:
            return {}
        return {index: link.proved_at for index, key in keys.items() if key in link.kept}

    async def _fetch(self, keys: Dict[int, bytes], since: float) -> Found:
        async with self._turn:
            if boot_seconds() < self._rests_until:
                return {}
            try:
                link = self._link if self._link and self._link.is_open else await self._connect()
                asked = [index for index, key in keys.items() if key not in link.kept]
                if link.proved_at < since:
                    asked += [index for index, key in keys.items() if key in link.kept][:1]
                if not asked:
                    return {}
                now = boot_seconds()
                allowed = await link.fetch([keys[index] for index in asked], now, self._size)
                return {index: now if one else None for index, one in zip(asked, allowed)}
            except BaseException:
                self.leave()  # Also when cancelled: the reply would be taken for the next one.
                raise

    async def _connect(self) -> Tracking:
        host, port, tls = next(self._nodes)
        made, _ = await Dialer(host, port).dial()
        _, link = await asyncio.get_running_loop().create_connection(
            Tracking, sock=made, ssl=tls, server_hostname=host if tls else None)
        self._link = link
        await link.begin(self._key)
        return link


def keys_of(addresses: List[str], stream: str, topic: str) -> Dict[int, bytes]:
    """By place, the key of each question that RESP reads as HTTP does."""
    if not stream or not topic or ":" in stream + topic:
        return {}
    texts = (f"allow:{stream}:{topic}:{address}" for address in addresses)
    return {
        index: key for index, text in enumerate(texts)
        if "@" in text and text.isprintable() and len(key := text.encode()) <= KEY_BYTES}


def listener(url: str, tls: Optional[ssl.SSLContext]) -> Tuple[str, int, Optional[ssl.SSLContext]]:
    """Host, port, and what makes it TLS."""
    parts = urllib.parse.urlsplit(url if "//" in url else "redis://" + url)
    if parts.scheme not in ("redis", "rediss") or not parts.hostname or not parts.port:
        raise ValueError("a node of a cache is given as redis://HOST:PORT or rediss://HOST:PORT")
    is_secure = parts.scheme == "rediss"
    return parts.hostname, parts.port, (tls or ssl.create_default_context()) if is_secure else None
