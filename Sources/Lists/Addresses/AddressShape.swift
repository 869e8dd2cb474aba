// Whether something is an address at all, as Quell's canonical form has it.
//
// The module Address judges for good, with the tables of its C libraries; this is the little of it
// that a list needs to tell an address from a text. It must not take what Address refuses, apart
// from rare characters: a second reading that is refused would look like a bad row.

enum AddressShape {
    /// The cell as it is written, without blanks around it, if that is an address.
    static func written(_ cell: Span<UInt8>) -> [UInt8]? {
        guard cell.count <= CellLimits.writtenAddressBytes, cell.isUTF8 else { return nil }
        let place = trimmed(cell, 0..<cell.count)
        let text = Array(cell.extracting(place).string.unicodeScalars)
        guard let mark = text.lastIndex(of: "@") else { return nil }
        return address(text[..<mark], text[(mark + 1)...])
    }

    /// True if a character of the address is lost: nobody can tell whose it was.
    static func hasGap(_ address: [UInt8]) -> Bool {
        address.span.string.unicodeScalars.contains("\u{FFFD}")
    }

    /// The bytes of an address; nil if the parts make none.
    static func address(
        _ local: ArraySlice<Unicode.Scalar>,
        _ domain: ArraySlice<Unicode.Scalar>
    ) -> [UInt8]? {
        let domain = domain.last == "." ? domain.dropLast() : domain
        guard isLocal(local), isDomain(domain) else { return nil }
        var text = ""
        text.unicodeScalars.append(contentsOf: local)
        guard text.utf8.count <= CellLimits.localBytes else { return nil }
        text += "@"
        text.unicodeScalars.append(contentsOf: domain)
        return text.utf8.count <= CellLimits.addressBytes ? Array(text.utf8) : nil
    }

    /// True for a domain that people have: two labels at least, and no odd one at the end.
    static func isPublic(_ domain: ArraySlice<Unicode.Scalar>) -> Bool {
        let labels = domain.split(separator: ".", omittingEmptySubsequences: false)
        guard labels.count > 1, let last = labels.last, last.count > 1 else { return false }
        return last.starts(with: "xn--".unicodeScalars)
            || last.allSatisfy { CellScalar.isLetterOrDigit($0) && !("0"..."9").contains($0) }
    }

    /// A dot-string, or one in quotes (RFC 5321, 4.1.2).
    private static func isLocal(_ local: ArraySlice<Unicode.Scalar>) -> Bool {
        if local.first == "\"" {
            return local.count > 2 && quotedEnd(local) == local.endIndex
                && local.allSatisfy { isStable($0) || $0 == " " }
        }
        return local.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { part in
            !part.isEmpty && part.allSatisfy { $0.value < 0x80 ? isAtext($0) : isStable($0) }
        }
    }

    /// Where a string that begins with a quote ends, behind its closing quote; nil if it does not.
    static func quotedEnd(_ text: ArraySlice<Unicode.Scalar>) -> Int? {
        var at = text.startIndex + 1
        while at < text.endIndex {
            if text[at] == "\"" { return at + 1 }
            at += text[at] == "\\" ? 2 : 1
        }
        return nil
    }

    private static func isDomain(_ domain: ArraySlice<Unicode.Scalar>) -> Bool {
        if domain.first == "[" {
            return domain.count > 2 && domain.last == "]"
                && domain.dropFirst().dropLast().allSatisfy {
                    $0.value < 0x80 && (CellScalar.isLetterOrDigit($0) || $0 == "." || $0 == ":")
                }
        }
        return domain.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { label in
            !label.isEmpty && label.count <= CellLimits.labelBytes && label.first != "-"
                && label.last != "-"
                && label.allSatisfy { CellScalar.isLetterOrDigit($0) || $0 == "-" || $0 == "_" }
        }
    }

    /// RFC 5322 atext.
    private static func isAtext(_ scalar: Unicode.Scalar) -> Bool {
        CellScalar.isLetterOrDigit(scalar) || "!#$%&'*+-/=?^_`{|}~".unicodeScalars.contains(scalar)
    }

    /// True for a character that can be seen and stays itself; joiners count as seen.
    private static func isStable(_ scalar: Unicode.Scalar) -> Bool {
        if (0x21...0x7E).contains(scalar.value) { return true }
        // The Greek question mark is a semicolon as soon as a text is normalised.
        if scalar.value == 0x37E { return false }
        switch scalar.properties.generalCategory {
        case .format: return scalar.value == 0x200C || scalar.value == 0x200D
        case .control, .surrogate, .privateUse, .unassigned, .spaceSeparator, .lineSeparator,
            .paragraphSeparator:
            return false
        default: return true
        }
    }
}
