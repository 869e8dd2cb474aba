// Which people the cell of a list means.
//
//     'ann@example.com                    Excel's mark for text
//     Lee, Ann <ann@example.com>          a name in front
//     o’brien@example.com                 an apostrophe that a word processor has turned
//
// Mail servers allow nearly every character before the `@`, so each of these, taken as it stands,
// is an address of nobody, and the person who said stop would go on getting mail. A cell is read in
// four steps, each in a file of its own:
//
//     CellRepair     what cannot be meant goes: marks nobody sees, escapes, text decoded wrongly
//     AddressPieces  names, comments, quotes and brackets; one piece for each person
//     AddressRun     words beside an address: a blank may have torn it apart
//     AddressToken   one address, as it was meant and as it is written
//
// Where a cell has two readings, both are found: to suppress one spelling too many is harmless, to
// miss one is not. The spelling in the list is always one of them if it is an address at all, since
// whoever sends by the same list asks for the same spelling. A cell of which any part is meant as
// an address and cannot be read gives nothing: its row is refused by its line, and nobody in it is
// taken for suppressed. Reading what was found finds the same addresses again.

/// An address that a cell names.
struct FoundAddress: Equatable {
    /// The address, in UTF-8.
    var bytes: [UInt8]
    /// A second reading of the same cell.
    var isAlternative: Bool
    /// The address before it, as it is written in the cell: without any repair.
    var isLiteral: Bool = false

    /// The same for each way to write the address in capitals.
    var key: [UInt8] { bytes.map { $0 >= 0x41 && $0 <= 0x5A ? $0 + 0x20 : $0 } }
}

enum AddressCell {
    /// True for the address nearly everybody has, as everybody spells it: use it as it is.
    ///
    /// Only letters, digits, `. _ + -` and one `@`, with nothing odd at an end or beside a dot.
    static func isPlain(_ cell: Span<UInt8>) -> Bool {
        guard cell.count <= CellLimits.addressBytes else { return false }
        var isDomain = false
        var start = 0  // of the part between dots
        for at in cell.indices {
            switch cell[at] {
            case 0x30...0x39, 0x41...0x5A, 0x61...0x7A:
                continue
            case UInt8(ascii: "-") where at > start:
                continue
            case UInt8(ascii: "_"), UInt8(ascii: "+"), UInt8(ascii: "-"):
                guard at > 0, !isDomain else { return false }
            case UInt8(ascii: "."):
                guard isWhole(cell, start..<at, isDomain: isDomain) else { return false }
                start = at + 1
            case UInt8(ascii: "@"):
                guard !isDomain, at <= CellLimits.localBytes,
                    isWhole(cell, start..<at, isDomain: false)
                else { return false }
                isDomain = true
                start = at + 1
            default:
                return false
            }
        }
        return isDomain && isWhole(cell, start..<cell.count, isDomain: true)
    }

    /// True for a part between dots that is not empty; in a domain, for a label.
    private static func isWhole(_ cell: Span<UInt8>, _ part: Range<Int>, isDomain: Bool) -> Bool {
        if part.isEmpty { return false }
        return !isDomain
            || (part.count <= CellLimits.labelBytes
                && cell[part.upperBound - 1] != UInt8(ascii: "-"))
    }

    /// True for a text that nobody can mean as an address: letters, digits, blanks and dashes.
    static func isWords(_ cell: Span<UInt8>) -> Bool {
        for at in cell.indices {
            switch cell[at] {
            case 0x20, 0x30...0x39, 0x41...0x5A, 0x61...0x7A, UInt8(ascii: "-"): continue
            default: return false
            }
        }
        return true
    }

    /// Appends the addresses that a cell names, at most `CellLimits.addresses`.
    ///
    /// Appends nothing for a cell that names nobody, or somebody who cannot be read.
    static func read(_ cell: Span<UInt8>, into found: inout [FoundAddress]) {
        var addresses = AddressSet()
        if let text = CellRepair.text(cell), let pieces = AddressPieces(text).addresses {
            for address in pieces { addresses.insert(address) }
        }
        if let written = AddressShape.written(cell), !AddressShape.hasGap(written) {
            let isOnly = addresses.found.isEmpty
            addresses.insert(FoundAddress(bytes: written, isAlternative: !isOnly, isLiteral: true))
        }
        if addresses.found.count <= CellLimits.addresses { found += addresses.found }
    }
}

/// Addresses in the order in which they were found, each of them once whatever its case.
private struct AddressSet {
    private(set) var found: [FoundAddress] = []
    private var places: [[UInt8]: Int] = [:]

    mutating func insert(_ address: FoundAddress) {
        let key = address.key
        if let place = places[key] {
            if !address.isAlternative { found[place].isAlternative = false }
            if address.isLiteral { found[place].isLiteral = true }
        } else {
            places[key] = found.count
            found.append(address)
        }
    }
}
