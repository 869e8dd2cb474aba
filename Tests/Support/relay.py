"""A relay between a cache node and a holder, for faults of one link."""

import contextlib
import socket
import threading
import time

from cluster import split


class Wire:
    """A relay before a holder's peer port: cut in one direction, or slow towards the cache node."""

    def __init__(self, node, listener="peer", at=("127.0.0.1", 0)):
        self.target = split(node.entry[listener])
        self.held, self.delay = set(), 0
        self.listener = socket.create_server(at)
        self.address = f"{at[0]}:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        """Relays every connection until the listener is closed."""
        with contextlib.suppress(OSError):
            while True:
                self.join(self.listener.accept()[0])

    def join(self, near):
        """Leads to the holder, if it runs; each direction by a thread of its own."""
        try:
            far = socket.create_connection(self.target)
        except OSError:
            return near.close()
        for ends in ((near, far, "up"), (far, near, "down")):
            threading.Thread(target=self.carry, args=ends, daemon=True).start()

    def admit(self, source, part):
        """Called before bytes go to the node; a subclass may wait here."""

    def carry(self, source, sink, way):
        """Bytes of one direction, until either end has gone."""
        with contextlib.suppress(OSError):
            while part := source.recv(65536):
                time.sleep(self.delay if way == "down" else 0)
                while way in self.held:
                    time.sleep(0.005)
                if way == "up":
                    self.admit(source, part)
                sink.sendall(part)
        for end in (source, sink):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


class Resetting(Wire):
    """A relay that closes each connection when it has carried so many bytes from the node."""

    def __init__(self, node, listener, limit_bytes):
        self.limit_bytes, self.resets_count = limit_bytes, 0
        super().__init__(node, listener)

    def is_due(self, part, carried_bytes):
        """Whether to close the connection instead of carrying this part."""
        return carried_bytes + len(part) > self.limit_bytes

    def carry(self, source, sink, way):
        """Cuts a response after its first byte, so that the client has seen it begin."""
        carried_bytes = 0
        with contextlib.suppress(OSError):
            while part := source.recv(65536):
                if way == "down" and self.is_due(part, carried_bytes):
                    self.resets_count += 1
                    sink.sendall(part[:1])
                    break
                carried_bytes += len(part)
                sink.sendall(part)
        for end in (source, sink):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
