"""What a node uses outside itself, and ways to stop it: a log collector, DNS, a network share."""

import contextlib
import os
import select
import socket
import subprocess
import threading
from pathlib import Path

import dial
from cluster import DEADLINE, replaced, split
from site_nodes import site_port

POLL_SECONDS = 0.05


class Service:
    """Calls `serve` again and again on a thread, until it is closed."""

    def start(self):
        self.is_closed = threading.Event()

        def repeat():
            while not self.is_closed.is_set():
                self.serve()
        self.thread = threading.Thread(target=repeat, daemon=True)
        self.thread.start()

    def close(self):
        self.is_closed.set()
        self.thread.join()


class Collector(Service):
    """From a node's next start on, copies its output from a pipe to its log, as Docker does."""

    def __init__(self, node):
        self.node, self.path = node, node.log.with_suffix(".pipe")
        self.is_stalled, self.reading = False, threading.Lock()
        os.mkfifo(self.path)
        self.pipe = os.open(self.path, os.O_RDWR | os.O_NONBLOCK)
        node.command = ["sh", "-c", 'exec "$@" >"$0" 2>&1', str(self.path), *node.command]
        self.start()

    def serve(self):
        if self.is_stalled:
            self.is_closed.wait(POLL_SECONDS)
        elif select.select([self.pipe], [], [], POLL_SECONDS)[0]:
            with self.reading, open(self.node.log, "ab") as log:
                if not self.is_stalled:
                    log.write(os.read(self.pipe, 65536).replace(b"\0", b""))

    def stall(self):
        """Stops reading, and fills the pipe, so that the node's next write blocks."""
        with self.reading:
            self.is_stalled = True
        for size in 4096, 1:
            with contextlib.suppress(BlockingIOError):
                while os.write(self.pipe, bytes(size)):
                    pass

    def resume(self):
        self.is_stalled = False

    def close(self):
        super().close()
        os.close(self.pipe)


class NameServer(Service):
    """Resolves NODE.test on the loopback address of each of a network's namespaces."""

    def __init__(self, folder, network):
        self.places, self.hosts, self.delay_seconds = {}, {}, 0
        self.silent_for = set()
        self.file = folder / "resolv.conf"
        self.file.write_text("nameserver 127.0.0.1\n")
        for host in map(network.host, range(network.count)):
            with dial.inside(dial.NAMESPACES[host]):
                listener = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            listener.bind(("127.0.0.1", 53))
            self.hosts[listener] = host
        self.start()

    def adopt(self, node, peers):
        """From its next start on, the node advertises a name, and joins these peers by theirs."""
        self.places[node.name] = split(node.http)[0]
        places = {one.name: site_port(one) if node is node.cluster.site else one.entry["peer"]
                  for one in peers if one is not node}
        names = [f"{name}.test:{split(place)[1]}" for name, place in places.items()]
        command = replaced(node.command, "--join", ",".join(names))
        node.command = [
            "unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"',
            str(self.file), *replaced(command, "--advertise", f"{node.name}.test")]

    def silence(self):
        """Answers no host, until that is removed from `silent_for`."""
        self.silent_for = set(self.hosts.values())

    def serve(self):
        for listener in select.select(list(self.hosts), [], [], POLL_SECONDS)[0]:
            query, asker = listener.recvfrom(512)
            if self.hosts[listener] not in self.silent_for:
                threading.Timer(self.delay_seconds, self.answer, (listener, query, asker)).start()

    def answer(self, listener, query, asker):
        """An A record, no record of another type, or NXDOMAIN (RFC 1035, 4.1)."""
        end = query.index(0, 12) + 5
        place, record = self.places.get(query[13:13 + query[12]].decode()), b""
        if place and query[end - 4:end - 2] == b"\0\1":
            record = b"\xc0\x0c\0\1\0\1\0\0\0\x1e\0\4" + socket.inet_aton(place)
        head = query[:2] + bytes([0x81, 0x80 if place else 0x83, 0, 1, 0, bool(record), 0, 0, 0, 0])
        with contextlib.suppress(OSError):  # closed meanwhile
            listener.sendto(head + query[12:end] + record, asker)

    def close(self):
        super().close()
        for listener in self.hosts:
            listener.close()


@contextlib.contextmanager
def hanging(node, path):
    """Every access of the node to this file or folder hangs, as on a share whose server is away.

    The node must run under `unshare --mount`. The mount is FUSE, and nothing reads its device.
    """
    assert os.readlink(f"/proc/{node.pid}/ns/mnt") != os.readlink("/proc/self/ns/mnt")
    inside = ["nsenter", f"--mount=/proc/{node.pid}/ns/mnt"]
    device = os.open("/dev/fuse", os.O_RDWR)
    options = f"fd={device},rootmode={40000 if path.is_dir() else 100000},user_id=0,group_id=0"
    try:
        subprocess.run([*inside, "mount", "-cin", "-t", "fuse", "-o", options, "hanging", path],
                       pass_fds=[device], check=True, timeout=DEADLINE)
        yield
    finally:
        os.close(device)
        # This fails if the node has exited, and its mounts with it.
        subprocess.run([*inside, "umount", "-ciln", path], capture_output=True, check=False)


def is_waiting(node):
    """Whether a thread of the node waits for such a mount."""
    for task in Path(f"/proc/{node.pid}/task").iterdir():
        with contextlib.suppress(OSError):  # it has ended meanwhile
            if "fuse" in (task / "wchan").read_text():
                return True
    return False
