"""Clients of the Redis protocol."""

import json
import socket
import subprocess

from cluster import DEADLINE, ROOT, split

# Asks on command, so that a test can do something between two questions.
ASKER = """
import json, sys
import redis
from redis.cache import CacheConfig

port, key = int(sys.argv[1]), sys.argv[2]
client = redis.Redis(port=port, username="redis", password=key, protocol=3,
                     cache_config=CacheConfig(), decode_responses=True,
                     retry=None, **json.loads(sys.argv[3]))
for line in sys.stdin:
    name, *words = json.loads(line)
    try:
        said = client.get_cache().size if name == "size" else client.execute_command(
            name, *words, keys=words[:1]) if name == "SISMEMBER" else getattr(client, name)(*words)
    except redis.RedisError as error:
        said = f"error {error}"
    print(json.dumps(said), flush=True)
"""


class Asker:
    """A program with a client that keeps answers."""

    def __init__(self, node, key, **settings):
        env = {"PYTHONPATH": str(ROOT / ".build" / "python"), "PATH": "/usr/bin:/bin"}
        self.process = subprocess.Popen(
            ["/usr/bin/python3", "-c", ASKER, str(split(node.resp)[1]), key,
             json.dumps({"socket_timeout": 30, **settings})], env=env, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def ask(self, *words):
        """What it says to one question."""
        self.process.stdin.write(json.dumps(words) + "\n")
        self.process.stdin.flush()
        return json.loads(self.process.stdout.readline())

    def close(self):
        """Ends it."""
        self.process.stdin.close()
        self.process.wait()


def dial(node, key=None):
    """A bare connection that can be asked line by line."""
    host, port = node.resp.split(":")
    connection = socket.create_connection((host, int(port)), timeout=DEADLINE)
    stream = connection.makefile("rwb")

    def ask(line, replies=1):
        stream.write(line.encode() + b"\r\n")
        stream.flush()
        return b"".join(stream.readline() for _ in range(replies)).decode().strip()
    if key:
        assert ask(f"AUTH demo {key}") == "+OK"
    return ask
