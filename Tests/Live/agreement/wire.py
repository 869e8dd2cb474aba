"""HTTP and RESP clients that keep their connection, and send many requests before they read.

A sequence makes thousands of requests. With `http.client`, the test would need several times the
CPU time of the nodes.
"""

import json
import socket

from cluster import DEADLINE, Answer, split


class Connection:
    """A TCP connection with buffered reads."""

    def __init__(self, hostport):
        self.socket = socket.create_connection(split(hostport), DEADLINE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.replies = self.socket.makefile("rb")

    def line(self):
        line = self.replies.readline()
        if not line:
            raise ConnectionError("the node closed the connection")
        return line.rstrip(b"\r\n")

    def close(self):
        self.replies.close()
        self.socket.close()


def request(key, method, path, body=b"", media_type="application/json", accept="*/*"):
    """The bytes of a request. A body that is neither text nor bytes is sent as JSON."""
    if not isinstance(body, bytes):
        body = (body if isinstance(body, str) else json.dumps(body)).encode()
    head = f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nAccept: {accept}\r\n"
    if key:
        head += f"Authorization: Bearer {key}\r\n"
    if method in ("POST", "PUT"):
        head += f"Content-Type: {media_type}\r\nContent-Length: {len(body)}\r\n"
    return head.encode() + b"\r\n" + body


class Http(Connection):
    """An HTTP/1.1 client with pipelining."""

    is_open = True

    def exchange(self, requests):
        self.socket.sendall(b"".join(requests))
        return [self.response() for _ in requests]

    def response(self):
        status = int(self.line()[9:12])
        headers = dict(line.lower().split(b": ", 1) for line in iter(self.line, b""))
        self.is_open = headers.get(b"connection") != b"close"
        if b"content-length" in headers:
            return Answer(status, [], self.replies.read(int(headers[b"content-length"])))
        chunks = []
        while size := int(self.line(), 16):
            chunks.append(self.replies.read(size + 2)[:-2])
        self.line()
        return Answer(status, [], b"".join(chunks))


class Resp(Connection):
    """A RESP3 client that can keep replies until the node invalidates them."""

    def __init__(self, hostport, key):
        super().__init__(hostport)
        self.cache = {}
        self.exchange([("HELLO", "3", "AUTH", "default", key)])

    def send(self, commands):
        self.socket.sendall("".join(
            f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
            for words in commands).encode())

    def exchange(self, commands):
        self.send(commands)
        return [self.reply() for _ in commands]

    def reply(self):
        """The next reply; an error is its text with the leading `-`."""
        line = self.line().decode()
        kind, rest = line[0], line[1:]
        if kind == "$":
            return self.replies.read(int(rest) + 2)[:-2].decode()
        if kind not in "*%>":
            return {"_": None, "-": line}.get(kind, rest)
        items = [self.reply() for _ in range(int(rest) * (2 if kind == "%" else 1))]
        if kind != ">":
            return items
        for key in items[1] or list(self.cache):
            self.cache.pop(key, None)
        return self.reply()

    def get_cached(self, keys):
        """The values of these keys. The node is asked only for those that are not cached."""
        self.exchange([("PING",)])  # receives the invalidations
        values = {key: self.cache[key] for key in keys if key in self.cache}
        missing = [key for key in keys if key not in values]
        self.send([("GET", key) for key in missing])
        for key in missing:
            values[key] = self.reply()
            if values[key] in ("1", None):
                self.cache[key] = values[key]
        return [values[key] for key in keys]
