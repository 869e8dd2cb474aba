// Why a row, or a whole list, was not read: one line for people, with what to do.

public import Wire

/// Why a row, or a whole list, was not read.
public enum RowFault: Error, Equatable, Sendable, CustomStringConvertible {
    // The whole list.

    /// There is nothing in the list.
    case empty
    /// It is no list.
    case foreign(ForeignFile)
    /// Quell cannot read the encoding with this name.
    case unknownEncoding(String)
    /// No column holds addresses; with the names of some of them.
    case noAddressColumn([String])
    /// The column that was asked for is not there; with the names of some that are.
    case noSuchColumn([String])
    /// Digests of addresses, which cannot be turned back.
    case hashes
    /// gzip that is broken, or ends before its end.
    case damagedGzip
    /// JSON that ends before its end.
    case cutOff
    /// gzip that expands to more than `ListLimits.gzipRatio` times its size.
    case expandsTooFar
    /// Nearly all of many rows were rejected.
    case mostlyRejected
    /// The caller must say which rows are opt-outs; the text names the values and the options.
    case needsChoice(String)

    // A row.

    /// The row has no address, or an empty one.
    case noAddress
    /// What stands in place of the address is none.
    case notAddress
    /// The address goes on behind its closing quote.
    case textBehindQuote
    /// A quoted field is not closed by the end of the list, or within `ListLimits.rowBytes`.
    case openQuote
    /// Longer than `ListLimits.rowBytes`.
    case lineTooLong
    /// An address that is not UTF-8; an import has stored its reading as Windows-1252.
    case notUTF8
    /// `*@example.com`, where domain rules were not asked for.
    case wildcard
    /// A NUL byte in an address.
    case nul
    /// A row that is not JSON, or JSON beyond its bounds.
    case json(JSONError)
    /// A row of JSON that is neither an object nor a text.
    case notObject
    /// An exported exception that does not name the suppression that it overrides.
    case incompleteException
    /// A cell of an attribute that a node would refuse.
    case badAttribute
    /// More fields than the header has, so that an attribute could come from another column.
    case tooManyFields

    /// One line that says what is wrong and what to do; never a piece of a row.
    public var description: String {
        switch self {
        case .empty: "the list is empty"
        case .foreign(let file): file.advice
        case .unknownEncoding(let name):
            "the encoding `\(name)` is not supported; correct its name, or save the file as UTF-8"
        case .noAddressColumn(let names):
            "no column holds e-mail addresses\(Self.listed(names)); name it with "
                + "--column NAME (`column` over HTTP)"
        case .noSuchColumn(let names): "no such column\(Self.listed(names))"
        case .hashes:
            "hashes in place of addresses; resolve them with `quell import --match AUDIENCE`"
        case .damagedGzip: "the gzip data is damaged or cut off; compress or download it again"
        case .cutOff: "the JSON is truncated; export or download it again"
        case .expandsTooFar:
            "the gzip data expands more than \(ListLimits.gzipRatio) times; if it is a list, "
                + "unpack it first"
        case .mostlyRejected:
            "more than \(ListLimits.rejectedRows) rows were rejected, and few were not; check the "
                + "file and its address column"
        case .needsChoice(let text): text
        case .noAddress: "no address; every row needs one"
        case .notAddress: "the address is not a valid e-mail address"
        case .textBehindQuote:
            "text after a closing quote; double the quotes inside a quoted field"
        case .openQuote: "a quoted field is not closed; add the quote that is missing"
        case .lineTooLong: "longer than \(ListLimits.rowBytes) bytes; leave out other columns"
        case .notUTF8:
            "the address is not UTF-8; save the file as CSV UTF-8, or name its encoding with "
                + "--encoding NAME (`charset` over HTTP)"
        case .wildcard:
            "a wildcard blocks no domain; pass --domain-rules (`domain_rules=true` over HTTP) to "
                + "store it as a domain rule"
        case .nul: "a NUL byte in the address; save the list as UTF-8 text"
        case .incompleteException:
            "an exception needs the columns `overrides_stream` and `overrides_reason`; restore them"
        case .badAttribute:
            "an attribute must be one line of text of at most \(ListLimits.attributeBytes) bytes"
        case .tooManyFields:
            "more fields than columns, so its attributes are unclear; quote the separator in a cell"
        case .json(let error): "not JSON: \(error)"
        case .notObject: "not a JSON object; write {\"address\":\"...\"}"
        }
    }

    /// Whether a row with this fault names a recipient whose opt-out may now be missing.
    public var mayLoseOptOut: Bool {
        [.notUTF8, .wildcard, .incompleteException, .lineTooLong].contains(self)
    }

    private static func listed(_ names: [String]) -> String {
        names.isEmpty ? "" : "; it has \(names.joined(separator: ", "))"
    }
}
