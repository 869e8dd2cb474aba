"""Every message between nodes as a list of fields, and again with extreme numbers.

A field is a number (its bytes, its ordinary value) or bytes. `spoken` puts each number in turn to
each of its extremes, then all of them at once, then the lists to nothing and to their largest.
"""

EDGES = {
    1: (0, 1, 0x7F, 0x80, 0xFF),
    2: (0, 1, 1 << 15, 0xFFFF),
    4: (0, 1, 1 << 31, (1 << 32) - 1),
    # Where sequences and generations end, too.
    8: (0, 1, (1 << 48) - 1, 1 << 48, 1 << 63, 0xFFFF_FFFE_FFFF_FFFF, 0xFFFF_FFFF_0000_0000,
        (1 << 64) - 2, (1 << 64) - 1),
}


def number(size, value):
    """One number."""
    return [(size, value)]


def u8(value):
    """One byte."""
    return number(1, value)


def u16(value):
    """Two bytes."""
    return number(2, value)


def u32(value):
    """Four bytes."""
    return number(4, value)


def u64(value):
    """Eight bytes."""
    return number(8, value)


def raw(text):
    """Bytes as they are, with their length in front."""
    return [len(text).to_bytes(2, "big") + text]


def dot(origin, sequence):
    """The name of a write."""
    return u64(origin[0]) + u64(origin[1]) + u64(sequence)


def held(origin, first, last):
    """A held set of one interval."""
    return u32(1) + u64(origin[0]) + u64(origin[1]) + u32(1) + u64(first) + u64(last)


def sized(fields):
    """Fields behind their length."""
    return [sum(len(one) if isinstance(one, bytes) else one[0] for one in fields)
            .to_bytes(4, "big")] + fields


def change(kind, origin, body, sequence=1):
    """A write of some kind."""
    return u8(1) + u8(kind) + dot(origin, sequence) + u64(1_800_000_000_000 << 16) + u8(0) + body


def key(person):
    """The key of a mark."""
    return u64(1) + [person] + u32(1) + u32(1) + u8(1)


def mark(origin):
    """A mark of one suppression."""
    return u8(1) + u16(1) + u16(0) + u8(1) + dot(origin, 1) + [(25).to_bytes(2, "big")] + \
        u64(1) + u8(1) + u64(0) + u64(0)


def register(name, generation, value):
    """A setting that nobody has signed."""
    return raw(name) + u64(generation) + u8(0) + [len(value).to_bytes(4, "big"), value] + \
        raw(b"") + raw(b"")


def voters(generation, slots):
    """A set of voters."""
    out = u64(generation) + u8(len(slots))
    for name, origin in slots:
        out += raw(name) + u64(origin[0]) + u64(origin[1]) + raw(b"z1") + u64(1) + u8(0)
    return out


def messages(own, peer, person):
    """Every kind with ordinary values: name and fields behind version and kind.

    The choice of voters is about generation 3, which cannot follow 1: any member may propose the
    next one, so that would be no extreme value but a valid wish.
    """
    ballot, digest = u64(1) + u64(own[0]), bytes(32)
    slots = [(b"n1", peer), (b"m", own)]
    state = u64(1) + u16(1) + u64(1) + u8(0)
    suppress = change(1, own, key(person) + u8(1) + u64(0) + u64(0))
    consent = change(2, own, key(person) + u16(1) + dot(peer, 1) + u16(0))
    people = change(6, own, u64(1) + u32(1) + u32(1) + u8(1) + u8(1) + u16(1) + u8(0) + [person])
    forged = [
        change(3, own, register(name, 2, b"\xff" * 16))
        for name in (b"voters", b"format", b"function/check", b"admin/x", b"key/x")]
    merged = u8(1) + u8(1) + key(person) + mark(own) + u16(1) + dot(own, 1)
    page = u64(1) + u8(1) + dot(peer, 1) + held(own, 1, 2)
    repair = u32(2)
    return [
        *((f"changes {n}", 1, u32(1) + sized(one))
          for n, one in enumerate([suppress, consent, people, *forged])),
        ("receipts", 2, u64(1) + u32(1) + u64(peer[0]) + u64(peer[1]) + u64(1) + u64(2)),
        ("held hash", 3, u64(1)),
        ("held", 4, u64(1) + held(own, 1, 2)),
        ("held of a voter", 4, u64(1) + held(peer, 1, 2)),
        ("ask", 5, u64(1) + u64(2) + u64(0)),
        ("confirm", 6, u64(1) + u64(2) + u64(1) + u64(0) + u64(1) + u8(1) + held(own, 1, 2)),
        ("pull", 7, u64(1) + dot((0, 0), 0) + held(peer, 1, 2)),
        ("page", 8, page + u32(1) + merged),
        ("page of a setting", 8, page + u32(1) + u8(1) + u8(2) + register(b"format", 2, b"\xff\xff")
         + u16(1) + dot(own, 1)),
        ("prepare", 9, u64(3) + ballot),
        ("promised", 10, u64(3) + ballot + u8(1) + ballot + voters(3, slots)),
        ("accept", 11, ballot + voters(3, slots)),
        ("accepted", 12, u64(3) + ballot),
        ("declined", 13, u64(3) + ballot + u64(9) + u64(9) + u8(0)),
        ("doubted", 14, u64(own[0]) + u64(own[1])),
        ("open", 32, repair + state),
        ("opened", 33, repair + state + [bytes(144)]),
        ("cells", 34, repair + u16(1) + u16(7) + u16(0) + u64(1) + u16(1)),
        ("more", 35, repair + u16(1) + u16(7) + u16(0) + u16(1)),
        ("want", 36, repair + u64(1)),
        ("marks", 37, repair + u8(1) + key(person) + mark(own)),
        ("list", 38, repair + u16(1)),
        ("ids", 39, repair + u16(1) + u8(1) + u64(1)),
        ("took", 40, repair),
        ("done", 41, repair + u64(1) + u64(1) + u64(1) + u64(1) + u16(1)),
        ("refused", 42, repair + u8(1)),
        ("open with cuts", 32, repair + u64(1) + u16(1) + u64(1) + u8(4)),
        ("ask held", 43, repair + u64(1)),
        ("held for a cut", 44, repair + u64(1) + held(own, 1, 2)),
        ("unresolved", 45, repair + u64(1)),
        ("shared", 46, repair + u64(1)),
        ("verdict", 47, repair + u64(1) * 4 + u16(1) + u64(1) + u8(1) + u64(1)),
        ("have", 48, u8(1) + [digest] + raw(b"check") + u32(1) + u64(1) + u64(1) + u8(2)),
        ("want an artifact", 49, [digest] + u32(0)),
        ("piece", 50, [digest] + u32(0) + u32(1) + u32(1) + [b"x"]),
        ("poll", 51, u64(1) + raw(b"check") + u64(1) + raw(digest)),
        ("vote", 52, u64(1) + u8(1)),
        ("report", 53, u8(1) + raw(b"check") + u64(1) + [digest] + u8(1) + u8(1)
         + u64(1) + u64(1) + u64(1) + u64(1) + u64(1)),
        ("announce", 60, held(own, 1, 2)),
        ("prune", 61, []),
        ("graft", 62, []),
    ]


def lists():
    """Counts with as many entries as they say: none, the most, and more than a frame can hold."""
    interval = bytes(7) + b"\1" + bytes(7) + b"\1"
    largest = b"".join(
        (3 * n + 1).to_bytes(8, "big") + (3 * n + 2).to_bytes(8, "big") for n in range(32_768))
    origin = bytes(7) + b"\5" + bytes(7) + b"\1"
    for kind, head in ((4, (1).to_bytes(8, "big")), (7, bytes(32)), (60, b"")):
        yield kind, head + bytes(4)
        yield kind, head + (1).to_bytes(4, "big") + origin + (32_768).to_bytes(4, "big") + largest
        yield kind, head + b"\xff" * 4 + origin + b"\xff" * 4 + interval
    for kind in (1, 2, 36, 37, 39, 48, 53):
        yield kind, bytes(12)
        yield kind, b"\xff" * 12
        yield kind, b"\xff" * ((1 << 20) - 2)
        yield kind, bytes((1 << 20) - 2)


def encoded(fields):
    """The bytes of fields."""
    return b"".join(
        one if isinstance(one, bytes) else one[1].to_bytes(one[0], "big") for one in fields)


def spoken(kinds):
    """Each message with each number at each extreme: name and bytes."""
    for name, kind, fields in kinds:
        head = bytes([1, kind])
        yield name, head + encoded(fields)
        numbers = [at for at, one in enumerate(fields) if not isinstance(one, bytes)]
        for at in numbers:
            size, usual = fields[at]
            for edge in EDGES[size]:
                if edge != usual:
                    yield name, head + encoded(fields[:at] + [(size, edge)] + fields[at + 1:])
        for at in range(len(EDGES[8]) if numbers else 0):
            yield name, head + encoded([
                one if isinstance(one, bytes) else (one[0], EDGES[one[0]][at % len(EDGES[one[0]])])
                for one in fields])
    for kind, body in lists():
        yield f"a list of kind {kind}", bytes([1, kind]) + body


def packets(own, victims):
    """Membership packets with extreme numbers, among them words that would rule the victims out."""
    for version in (1, 2):
        for kind in range(6):
            for edge in EDGES[8]:
                for about, state in ((own, 0), *((one, state) for one in victims
                                                 for state in (1, 2, 3, 4))):
                    fields = u8(version) + u8(kind) + u32(edge & 0xFFFF_FFFF)
                    fields += u64(edge) + u64(edge) + (u64(edge) if version == 2 else []) + u8(1)
                    fields += u64(about[0]) + u64(about[1]) + u64(edge) + u8(state) + u8(0)
                    fields += u64(own[0] if state in (1, 2) else 0)
                    fields += raw(b"m") + raw(b"z9") + raw(b"") + raw(b"127.0.0.1:9")
                    yield encoded(fields)
                    if kind == 5:
                        news = u8(version) + u8(5) + u32(0) + u64(0) + fields[4:]
                        yield encoded(news)
