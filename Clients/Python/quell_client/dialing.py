"""Opens a TCP connection to one of a name's addresses, without waiting long for a dead one."""

import asyncio
import concurrent.futures
import contextlib
import functools
import ipaddress
import math
import socket
import threading
import time
from typing import Any, Callable, Dict, List, Tuple, TypeVar

# How long an address may take to accept a connection before the next one is tried as well.
STAGGER_SECONDS = 0.1

Result = TypeVar("Result")
# An address family and a socket address.
Address = Tuple[int, Any]


class Dialer:
    """Connects to one host and port. An address that has failed is tried after the others."""

    def __init__(self, host: str, port: int) -> None:
        self._host, self._port = host, port
        self._failed_at: Dict[Address, float] = {}

    @property
    def address_count(self) -> int:
        """How many addresses the last lookup has found."""
        return len(self._failed_at)

    def avoid(self, address: Address) -> None:
        """Moves an address to the end of the order."""
        self._failed_at[address] = time.monotonic()

    async def dial(self, deadline: float = math.inf) -> Tuple[socket.socket, Address]:
        """The first connection that succeeds, and its address."""
        self._failed_at = {one: self._failed_at.get(one, -math.inf) for one in await self._lookup()}
        waiting = sorted(self._failed_at, key=self._failed_at.__getitem__)
        stagger = min(STAGGER_SECONDS, (deadline - time.monotonic()) / (len(waiting) + 1))
        running: Dict["asyncio.Task[socket.socket]", Address] = {}
        error = OSError(0, "the name has no address")
        try:
            while waiting or running:
                if waiting:
                    address = waiting.pop(0)
                    running[asyncio.ensure_future(connected(address))] = address
                done, _ = await asyncio.wait(running, timeout=stagger if waiting else None,
                                             return_when=asyncio.FIRST_COMPLETED)
                for task in done:
                    address = running.pop(task)
                    try:
                        return task.result(), address
                    except OSError as failure:
                        error = failure
                        self.avoid(address)
            raise error
        finally:
            for task, address in running.items():
                self.avoid(address)
                if not task.cancel() and not task.cancelled() and not task.exception():
                    task.result().close()

    async def _lookup(self) -> List[Address]:
        with contextlib.suppress(ValueError):
            is_v4 = ipaddress.ip_address(self._host).version == 4
            if "%" not in self._host:  # Only the resolver can read the zone of an IPv6 address.
                return [(socket.AF_INET if is_v4 else socket.AF_INET6, (self._host, self._port))]
        try:
            found = await asyncio.get_running_loop().getaddrinfo(
                self._host, self._port, type=socket.SOCK_STREAM)
        except RuntimeError:
            found = await in_thread(functools.partial(
                socket.getaddrinfo, self._host, self._port, type=socket.SOCK_STREAM))
        return [(family, address) for family, _, _, _, address in found]


async def connected(address: Address) -> socket.socket:
    """A non-blocking socket that is connected to the address."""
    made = socket.socket(address[0], socket.SOCK_STREAM, socket.IPPROTO_TCP)
    try:
        made.setblocking(False)
        await asyncio.get_running_loop().sock_connect(made, address[1])
    except BaseException:
        made.close()
        raise
    return made


def in_thread(call: Callable[[], Result]) -> "asyncio.Future[Result]":
    """Makes a blocking call, also after the main thread has ended, which stops all thread pools."""
    with contextlib.suppress(RuntimeError):
        return asyncio.get_running_loop().run_in_executor(None, call)
    future: "concurrent.futures.Future[Result]" = concurrent.futures.Future()
    future.set_running_or_notify_cancel()

    def work() -> None:
        try:
            future.set_result(call())
        except Exception as error:
            future.set_exception(error)
    try:
        threading.Thread(target=work, daemon=True).start()
    except RuntimeError:  # Python 3.12 starts no thread while it exits.
        work()
    return asyncio.wrap_future(future)
