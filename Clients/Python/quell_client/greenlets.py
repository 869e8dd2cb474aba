"""Keeps the client's event loop in a thread of the operating system under gevent.

gevent turns a `threading.Thread` into a greenlet. An event loop in a greenlet counts as running in
all other greenlets too, so Django refuses their database queries and a second loop cannot start.
The classes here use what gevent has replaced, and share no gevent lock between threads.
"""

# mypy: disable-error-code="import"

import asyncio
import codecs
import concurrent.futures
import contextlib
import functools
import logging
import selectors
import sys
from typing import Any, Callable, Coroutine, Generic, List, Tuple, TypeVar

Result = TypeVar("Result")


def is_patched() -> bool:
    """Whether gevent has replaced this process's threads."""
    monkey = sys.modules.get("gevent.monkey")
    return bool(monkey and monkey.is_module_patched("threading"))


@functools.lru_cache(maxsize=None)
def warn_of_eventlet() -> None:
    """Logs once in each process."""
    logging.getLogger("quell_client").warning(
        "Quell's client does not support eventlet: Django will refuse database queries with "
        "SynchronousOnlyOperation. Use gevent, threads or processes instead.")


def is_under_eventlet() -> bool:
    """Whether eventlet has replaced this process's threads."""
    patcher = sys.modules.get("eventlet.patcher")
    return bool(patcher and patcher.is_monkey_patched("thread"))


def original(module: str, name: str) -> Any:
    """A function of the standard library as it was before gevent replaced it."""
    return sys.modules["gevent.monkey"].get_original(module, name)


class NativeThread:
    """A daemon thread of the operating system."""

    def __init__(self, target: Callable[[], None]) -> None:
        self._target, self._id = target, None
        self._running = original("_thread", "allocate_lock")()

    def start(self) -> None:
        """Calls the target in the new thread."""
        self._running.acquire()
        original("_thread", "start_new_thread")(self._run, ())

    def join(self) -> None:
        """Blocks until the target has returned, except in the thread itself."""
        if self._id != original("_thread", "get_ident")():
            with self._running:
                pass

    def _run(self) -> None:
        import gevent
        self._id = original("_thread", "get_ident")()
        try:
            self._target()
            # gevent gives each thread that makes a socket a hub, which holds file descriptors.
            gevent.get_hub().destroy(destroy_loop=True)
        finally:
            self._running.release()


class NativeLoop(asyncio.SelectorEventLoop):
    """An event loop that never switches to another greenlet."""

    def __init__(self) -> None:
        class Selector(selectors.PollSelector):
            _selector_cls = original("select", "poll")
        super().__init__(Selector())

    async def getaddrinfo(self, *arguments: Any, **options: Any) -> Any:
        """Resolves a name without gevent's pool of threads."""
        return await self.run_in_executor(
            None, functools.partial(original("socket", "getaddrinfo"), *arguments, **options))

    def run_in_executor(self, executor: Any, func: Any, *arguments: Any) -> Any:
        """Starts a thread for each call. Only name lookups and uploads need one."""
        future = self.create_future()

        def work() -> None:
            try:
                finish = functools.partial(future.set_result, func(*arguments))
            except Exception as error:
                finish = functools.partial(future.set_exception, error)
            with contextlib.suppress(RuntimeError):  # The client has been closed.
                self.call_soon_threadsafe(lambda: future.done() or finish())
        NativeThread(work).start()
        return future


def start_loop(serve: Callable[[NativeLoop], None]) -> Tuple[NativeLoop, NativeThread]:
    """Makes the loop in its own thread, because a gevent socket belongs to its creator's thread."""
    import gevent
    gevent.get_hub()  # The first hub imports modules, which must not wait for a blocked thread.
    # A name lookup imports this codec, and threads that wait for an import can hang under gevent.
    codecs.lookup("idna")
    made: List[Any] = []
    ready = original("_thread", "allocate_lock")()

    def run() -> None:
        try:
            made.append(NativeLoop())
        except Exception as error:
            made.append(error)
            return
        finally:
            ready.release()
        serve(made[0])
    thread = NativeThread(run)
    ready.acquire()
    thread.start()
    ready.acquire()
    if isinstance(made[0], Exception):
        raise made[0]
    return made[0], thread


class Call(Generic[Result]):
    """As the result of `asyncio.run_coroutine_threadsafe`, but only one greenlet waits for it."""

    def __init__(self, work: Coroutine[Any, Any, Result], loop: asyncio.AbstractEventLoop) -> None:
        import gevent.event
        self._loop, self._done = loop, gevent.event.Event()
        self._lock = original("_thread", "allocate_lock")()
        self._watcher = gevent.get_hub().loop.async_()
        self._watcher.start(self._done.set)
        loop.call_soon_threadsafe(self._start, work)

    def result(self) -> Result:
        """Waits while other greenlets run."""
        self._done.wait()
        if self._task.cancelled():
            raise concurrent.futures.CancelledError()
        return self._task.result()

    def cancel(self) -> None:
        """Stops the work if it is unfinished. Must be called once, also after `result`."""
        with self._lock:
            self._watcher.close()
            self._watcher = None
        if not self._done.is_set():
            with contextlib.suppress(RuntimeError):  # The client has been closed.
                self._loop.call_soon_threadsafe(lambda: self._task.cancel())

    def _start(self, work: Coroutine[Any, Any, Result]) -> None:
        self._task: "asyncio.Task[Result]" = self._loop.create_task(work)
        self._task.add_done_callback(self._wake)

    def _wake(self, _: object) -> None:
        with self._lock:
            if self._watcher is not None:
                self._watcher.send()
