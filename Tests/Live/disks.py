"""File systems that a test can fill, or whose power it can cut."""

import errno
import fcntl
import itertools
import os
import shutil
import struct
import subprocess
from pathlib import Path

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


class SmallDisk:
    """A file system at a node's data directory, which a test can fill or make read-only."""

    FAULTS = ("full", "no inodes", "read-only")

    def __init__(self, path: Path, kind: str = "tmpfs") -> None:
        self.path, self.kind = path, kind
        self.filler = path / "filler"

    def mount(self) -> str:
        """Mounts it, empty; returns the reason why that failed, or nothing."""
        self.path.mkdir(parents=True, exist_ok=True)
        if self.kind == "tmpfs":
            return run("mount", "-t", "tmpfs", "-o", "size=64m,nr_inodes=128,mode=700", "none",
                       self.path)
        if not shutil.which(f"mkfs.{self.kind}"):
            return f"mkfs.{self.kind} is not installed"
        image = self.path.with_suffix(".img")
        with open(image, "wb") as file:
            file.truncate(128 << 20)
        return run(f"mkfs.{self.kind}", "-q", image) or run("mount", "-o", "loop", image, self.path)

    def unmount(self) -> None:
        """Unmounts it, even if a node still uses it."""
        run("umount", "--lazy", self.path)
        self.path.with_suffix(".img").unlink(missing_ok=True)

    def begin(self, fault: str) -> None:
        """Starts one of `FAULTS`. A file system with open files cannot become read-only."""
        if fault == "read-only":
            assert run("mount", "-o", "remount,ro", self.path) == ""
            return
        self.filler.mkdir(exist_ok=True)
        try:
            if fault == "full":
                with open(self.filler / "bytes", "ab", buffering=0) as file:
                    while True:
                        file.write(bytes(1 << 16))
            for number in itertools.count():
                (self.filler / str(number)).touch()
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise

    def ease(self, fault: str) -> None:
        """Frees one more page, or one more inode."""
        if fault == "full":
            file = self.filler / "bytes"
            os.truncate(file, file.stat().st_size - os.sysconf("SC_PAGESIZE"))
        else:
            next(self.filler.iterdir()).unlink()

    def end(self, fault: str) -> None:
        """Ends the fault."""
        if fault == "read-only":
            assert run("mount", "-o", "remount,rw", self.path) == ""
        else:
            shutil.rmtree(self.filler)

    def abort(self) -> None:
        """Makes an ext4 refuse every write, as the kernel does after an error."""
        assert run("mount", "-o", "remount,abort", self.path) == ""

    def remount(self) -> None:
        """Mounts an aborted ext4 again, which replays its journal."""
        eventually(lambda: not run("umount", self.path), "umount")
        self.path.rmdir()  # unmounts the copies in other namespaces, as in `Disk.unplug`
        self.path.mkdir()
        assert run("mount", "-o", "loop", self.path.with_suffix(".img"), self.path) == ""
