// One address without a blank in it: as it was meant, and as it is written.
//
//     %20ann@example.com    ann@example.com       %20ann@example.com
//     o’brien@example.com   o'brien@example.com   o’brien@example.com
//     •ann@example.com,     ann@example.com       •ann@example.com
//
// Both are given where both can be addresses. Where something before the address answers something
// behind it (`'ann@example.com'`, `*ann@example.com*`), it was put around: one reading.

enum AddressToken {
    /// The readings of a word with an `@`, the likeliest first; nil if it cannot be read.
    ///
    /// `isAlone` says that nothing else stands in the cell: then a host needs no dot.
    static func read(_ word: [Unicode.Scalar], isAlone: Bool) -> [FoundAddress]? {
        guard word.count <= CellLimits.writtenAddressBytes else { return nil }
        guard let mark = localEnd(word) else { return several(word) }
        guard let local = unlabelled(word[..<mark]) else { return nil }
        var domain = word[(mark + 1)...]
        while let first = domain.first, CellScalar.isAt(first) { domain.removeFirst() }
        if domain.contains(where: CellScalar.isAt) { return several(word) }
        return read(local, domain, isAlone: isAlone)
    }

    /// Where the first `@` stands that no quotes hold.
    private static func localEnd(_ word: [Unicode.Scalar]) -> Int? {
        if word[0] == "\"", let end = AddressShape.quotedEnd(word[...]), end < word.count,
            CellScalar.isAt(word[end])
        {
            return end
        }
        return word.firstIndex(where: CellScalar.isAt)
    }

    /// `ann@example.com/bo@example.com`.
    private static func several(_ word: [Unicode.Scalar]) -> [FoundAddress]? {
        let parts = word.split { "/|\\".unicodeScalars.contains(CellScalar.narrow($0)) }
        guard parts.count > 1 else { return nil }
        var found: [FoundAddress] = []
        for part in parts {
            guard part.count(where: CellScalar.isAt) == 1,
                let some = read(Array(part), isAlone: false)
            else { return nil }
            found += some
        }
        return found
    }

    /// What follows `mailto:` and its like; nil behind another word, or in the address of a page.
    private static func unlabelled(
        _ local: ArraySlice<Unicode.Scalar>
    ) -> ArraySlice<Unicode.Scalar>? {
        guard local.first != "\"",
            let colon = local.lastIndex(where: { CellScalar.narrow($0) == ":" })
        else { return local }
        let label = local[..<colon].split { CellScalar.narrow($0) == ":" }
        guard label.allSatisfy({ AddressWords.leads[scalars: $0] != nil }) else { return nil }
        return local[(colon + 1)...]
    }

    private static func read(
        _ local: ArraySlice<Unicode.Scalar>,
        _ domain: ArraySlice<Unicode.Scalar>,
        isAlone: Bool
    ) -> [FoundAddress]? {
        guard let host = AddressHost(domain), !host.name.isEmpty else { return nil }
        guard
            isAlone && !host.isRepaired || host.name[0] == "["
                || AddressShape.isPublic(host.name[...])
        else { return nil }
        var written = local
        while let first = written.first, host.answers(first) {
            written.removeFirst()
            if written.last.map(CellScalar.typed) == CellScalar.typed(first) {
                written.removeLast()
            }
        }
        var readings: [[UInt8]] = []
        func add(_ local: [Unicode.Scalar]?) {
            guard let local, let address = AddressShape.address(local[...], host.name[...])
            else { return }
            if !readings.contains(address) { readings.append(address) }
        }
        if written.first != "\"" {
            add(LocalRepair.repaired(Array(written), softHyphen: nil))
            if written.contains("\u{AD}") {
                add(LocalRepair.repaired(Array(written), softHyphen: "-"))
            }
        }
        add(Array(written))
        guard let likeliest = readings.first, !AddressShape.hasGap(likeliest) else { return nil }
        let literal = AddressShape.address(written, host.name[...])
        return readings.filter { !AddressShape.hasGap($0) }.enumerated().map { at, bytes in
            FoundAddress(bytes: bytes, isAlternative: at > 0, isLiteral: bytes == literal)
        }
    }
}

/// The part behind the `@`, without what was left at its end.
private struct AddressHost {
    private(set) var name: [Unicode.Scalar] = []
    /// Characters within the name were others.
    private(set) var isRepaired = false
    private var rest: ArraySlice<Unicode.Scalar>

    init?(_ domain: ArraySlice<Unicode.Scalar>) {
        if domain.first == "[" {
            guard let end = domain.firstIndex(of: "]") else { return nil }
            name = Array(domain[...end])
            rest = domain[(end + 1)...]
            return
        }
        // A link goes on with its subject.
        let question = domain.firstIndex { CellScalar.narrow($0) == "?" }
        let whole = domain[..<(question ?? domain.endIndex)]
        let last = whole.lastIndex(where: CellScalar.isLetterOrDigit)
        let written = whole[..<(last.map { $0 + 1 } ?? whole.startIndex)]
        rest = whole[written.endIndex...]
        guard let plain = CellRepair.unescaped(written.filter { $0 != "\u{AD}" })
        else { return nil }
        name = plain.map { (scalar: Unicode.Scalar) -> Unicode.Scalar in
            // Full stops of Chinese and Japanese.
            if scalar == "\u{3002}" || scalar == "\u{FF61}" { return "." }
            let typed = CellScalar.typed(scalar)
            return typed == "'" ? scalar : typed
        }
        isRepaired = name != Array(written)
    }

    /// True if what stands before an address closes behind it.
    func answers(_ first: Unicode.Scalar) -> Bool {
        guard !CellScalar.isLetterOrDigit(first) else { return false }
        let closing: Unicode.Scalar =
            switch CellScalar.typed(first) {
            case "[": "]"
            case "{": "}"
            case let other: other
            }
        return rest.contains { CellScalar.typed($0) == closing }
    }
}

/// The part before the `@` as it was meant.
private enum LocalRepair {
    /// Nil if nothing is left, or it does not settle.
    static func repaired(
        _ local: [Unicode.Scalar],
        softHyphen: Unicode.Scalar?
    ) -> [Unicode.Scalar]? {
        var local = local
        for _ in 0..<CellLimits.repairRounds {
            guard let plain = CellRepair.unescaped(local) else { return nil }
            var repaired = plain.compactMap { scalar -> Unicode.Scalar? in
                scalar == "\u{AD}" ? softHyphen : CellScalar.typed(scalar)
            }
            CellRepair.removeHidden(&repaired)
            trim(&repaired)
            if repaired == local { return local.isEmpty ? nil : local }
            local = repaired
        }
        return nil
    }

    /// Takes away what was pasted before an address, and a quote that closes one.
    private static func trim(_ local: inout [Unicode.Scalar]) {
        while let last = local.last, CellScalar.kind(last) != .visible { local.removeLast() }
        while let first = local.first, isBullet(first) {
            local.removeFirst()
            if first == "'", local.last == "'" { local.removeLast() }
        }
    }

    /// `_ & + $ %` begin names of people's own; a letter, a digit or an accent is no bullet.
    private static func isBullet(_ scalar: Unicode.Scalar) -> Bool {
        scalar.value < 0x80
            ? " !\"#'()*,-./:;<=>?[\\]^{|}~".unicodeScalars.contains(scalar)
            : !CellScalar.isLetterOrDigit(scalar)
    }
}
