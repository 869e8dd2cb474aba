"""librdkafka's mock cluster of three brokers on loopback, and a reader; both are kcat."""

import contextlib
import re
import subprocess

from cluster import background, eventually


@contextlib.contextmanager
def brokers(folder):
    """The process, and its addresses with commas between them."""
    log = folder / "kafka.log"
    with log.open("w") as file, background(
            ["kcat", "-P", "-b", "127.0.0.1:1", "-X", "test.mock.num.brokers=3", "-t", "quell"],
            stdin=subprocess.PIPE, stderr=file) as mock:
        yield mock, eventually(
            lambda: re.search(r"replaced with (\S+)\n", log.read_text()), "brokers")[1]


def reader(addresses):
    """The command that prints key and value of each message of the topic `quell`."""
    return ["kcat", "-C", "-q", "-u", "-b", addresses, "-t", "quell", "-o", "beginning",
            "-X", "fetch.wait.max.ms=10", "-f", "%k %s\n"]
