// Recognizes a request for a dry run, also in a JSON body that is too long to parse at once.

extension JSONMember {
    /// Also for `dry-run` and `dryRun`.
    package var isNamedDryRun: Bool {
        let letters: String = name.lowercased().filter { $0 != "_" && $0 != "-" }
        return letters == "dryrun"
    }

    /// Every value is true unless it clearly means false.
    package var asksForDryRun: Bool {
        guard isNamedDryRun else { return false }
        let word: String = (value.string ?? value.text).lowercased()
        return !["false", "0", "no", "off", "null", "none"].contains(word)
    }
}

/// Looks for a true `dry_run` among the members of the object with which a text begins.
package struct DryRunScan: Sendable {
    /// Why an import or its undo refuses such a body.
    package static let refusal: String =
        "this route has no dry run; send the body without `dry_run`, or preview a list with "
        + "`quell import --dry-run`"
    /// Bytes of a member that are kept: far more than the name and any word for yes.
    private static let memberBytes: Int = 256

    /// The object has such a member.
    package private(set) var isFound: Bool = false
    /// More text could still have one.
    package private(set) var isOpen: Bool = true
    /// Bytes that were examined.
    package private(set) var readBytes: Int = 0
    private var depth: Int = 0
    private var isInString: Bool = false
    private var isEscaped: Bool = false
    private var member: [UInt8] = []

    /// Begins a text.
    package init() {}

    /// Takes the next bytes, which may be cut anywhere.
    package mutating func read(_ bytes: Span<UInt8>) {
        for at in bytes.indices {
            guard isOpen else { return }
            readBytes += 1
            if isInString || bytes[at] > 0x20 { take(bytes[at]) }
        }
    }

    private mutating func take(_ byte: UInt8) {
        if depth == 0 {
            (depth, isOpen) = (1, byte == UInt8(ascii: "{"))
            return
        }
        if isInString {
            isInString = isEscaped || byte != UInt8(ascii: "\"")
            isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
        } else {
            switch byte {
            case UInt8(ascii: "\""): isInString = true
            case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
            case UInt8(ascii: "}"), UInt8(ascii: "]"): depth -= 1
            default: break
            }
            if depth == 0 || depth == 1 && byte == UInt8(ascii: ",") { return endMember() }
        }
        if member.count < Self.memberBytes { member.append(byte) }
    }

    private mutating func endMember() {
        let object: [UInt8] = [UInt8(ascii: "{")] + member + [UInt8(ascii: "}")]
        isFound = (try? JSONValue(parsing: object))?.members?.first?.asksForDryRun == true
        isOpen = depth > 0 && !isFound
        member.removeAll(keepingCapacity: true)
    }
}
