// Notices that a saved API response is one page of a longer list, by the members around its rows.

/// What the members outside the rows say about further pages.
struct JSONPaging: Sendable {
    private enum Member: Sendable { case next, total }

    private static let members: WordTable<Member> = WordTable([
        "next": .next, "next token": .next, "next cursor": .next, "next page": .next,
        "next page token": .next, "next page url": .next, "next url": .next, "next link": .next,
        "odata next link": .next, "next records url": .next, "continuation token": .next,
        "has more": .next, "has next": .next, "has next page": .next, "is truncated": .next,
        "count": .total, "total": .total, "total count": .total, "total items": .total,
        "total results": .total, "total size": .total, "total records": .total,
    ])

    var rowsCount: Int = 0
    private var member: Member?
    private var value: [UInt8] = []
    private var hasNext: Bool = false
    private var total: Int = 0

    var isPartial: Bool { hasNext || total > rowsCount }

    /// Starts the value of a member.
    mutating func begin(_ name: [UInt8]) {
        end()
        member = Self.members[name.span]
    }

    /// Takes a byte outside the rows.
    mutating func take(_ byte: UInt8) {
        guard member != nil, byte > 0x20, byte != UInt8(ascii: "\"") else { return }
        if ",}]".utf8.contains(byte) { return end() }
        if value.count < CellLimits.wordBytes { value.append(byte) }
    }

    private mutating func end() {
        let text: String = String(decoding: value, as: UTF8.self)
        if member == .total { total = max(total, Int(text) ?? 0) }
        if member == .next, !["", "null", "false", "0", "{", "["].contains(text) { hasNext = true }
        (member, value) = (nil, [])
    }
}
