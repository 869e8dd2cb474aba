"""A file system whose power a test can cut."""

import fcntl
import os
import struct
import subprocess

from cluster import eventually

EXT4_IOC_SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = struct.pack("I", 2)


def run(*command):
    """Runs a command; its error text, or nothing."""
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, check=False)
    return "" if done.returncode == 0 else done.stderr.strip() or f"exit {done.returncode}"


class Disk:
    """A small ext4 that can lose its power."""

    def __init__(self, directory):
        self.image, self.mount = directory / "disk.img", directory / "disk"
        self.mount.mkdir()
        with open(self.image, "wb") as image:
            image.truncate(1 << 30)

    def format(self):
        """Makes the file system and mounts it; the reason why not, or nothing."""
        return run("mkfs.ext4", "-q", "-F", self.image) or self.plug()

    def plug(self):
        """Mounts."""
        return run("mount", "-o", "loop", self.image, self.mount)

    def unplug(self):
        """Unmounts, once nobody uses it."""
        eventually(lambda: not run("umount", self.mount), "umount")
        # A mount namespace that another test created meanwhile has a copy of the mount, and `plug`
        # would return that same file system. Removing the directory unmounts every copy.
        self.mount.rmdir()
        self.mount.mkdir()

    def cut(self):
        """From this instant nothing reaches the image."""
        directory = os.open(self.mount, os.O_RDONLY)
        try:
            fcntl.ioctl(directory, EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH)
        finally:
            os.close(directory)
