"""Maps the pages of an LMDB file without LMDB, and damages whole pages as a failing disk would."""

import collections
import os
import struct

PAGE = 4096
KINDS = ("zeroed", "stale", "swapped", "truncated")


class Pages:
    """The last commit of a file: each table's pages and rows, and the keys on each leaf."""

    def __init__(self, path):
        self.path, self.content = path, b""
        while (content := path.read_bytes()) != self.content:  # a running node may commit
            self.content = content
        self.of = collections.defaultdict(list, header=[0, 1])
        self.rows, self.keys = collections.defaultdict(dict), collections.defaultdict(list)
        header = max(0, PAGE, key=lambda at: self.number("Q", at + 144))
        self.walk("free list", self.number("q", header + 80))
        self.walk("table list", self.number("q", header + 128))
        for name, value in self.rows["table list"].items():
            self.walk(name.decode(), struct.unpack_from("<q", value, 40)[0])

    def number(self, form, at):
        return struct.unpack_from("<" + form, self.content, at)[0]

    def page(self, number):
        return self.content[number * PAGE:(number + 1) * PAGE]

    def walk(self, table, number):
        if number < 0:
            return
        self.of[table].append(number)
        start = number * PAGE
        for slot in range(16, self.number("H", start + 12), 2):
            at = start + self.number("H", start + slot)
            size, flags, key_size = struct.unpack_from("<IHH", self.content, at)
            if self.number("H", start + 10) & 1:
                self.walk(table, size)
                continue
            value = at + 8 + key_size
            key = self.content[at + 8:value]
            if flags & 1:
                first = self.number("Q", value)
                self.of[table] += range(first, first + (size + 15) // PAGE + 1)
                value = first * PAGE + 16
            self.rows[table][key] = self.content[value:value + size]
            self.keys[number].append(key)

    def write(self, number, content):
        with self.path.open("r+b") as file:
            os.pwrite(file.fileno(), content, number * PAGE)

    def stale_versions(self, table, number, old):
        """What `old` had at the same place, and its versions of the same leaf."""
        found = [old.page(number).ljust(PAGE, b"\0")]
        found += [struct.pack("<Q", number) + old.page(other)[8:] for other in old.of[table]
                  if set(old.keys[other]) & set(self.keys[number])]
        return [page for page in found if page != self.page(number)]

    def damage(self, kind, table, dice, old=None):
        """Damages a page of a table, and returns the numbers of all pages that it changed."""
        number = dice.choice(self.of[table])
        if kind == "truncated":
            os.truncate(self.path, number * PAGE)
            return range(number, len(self.content) // PAGE)
        if kind == "swapped":
            other = dice.choice([n for pages in self.of.values() for n in pages if n != number])
            self.write(number, self.page(other))
            self.write(other, self.page(number))
            return [number, other]
        content = bytes(PAGE)
        if kind == "stale":
            # Before its first write, a page was zero.
            number, content = dice.choice(
                [(n, page) for n in self.of[table] for page in self.stale_versions(table, n, old)]
                or [(number, content)])
        self.write(number, content)
        return [number]
