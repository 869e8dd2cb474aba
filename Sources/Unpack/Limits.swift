// Bounds on what an archive or a workbook may expand to.

/// Bounds of unpacking.
enum Limits {
    /// Bytes that are read or written at once.
    static let blockBytes: Int = 65_536
    /// How many times its own size a file may expand.
    ///
    /// Lists compress 3 to 50 times; deflate reaches 1,032 times on a single repeated byte.
    static let expansionFactor: Int = 250
    /// Bytes that a file of any size may expand to: small files can be very repetitive.
    static let freeExpansionBytes: Int = 32 << 20
    /// Bytes of a workbook's text in memory: Excel's 1,048,576 rows with 1 KiB each.
    static let workbookBytes: Int = 1 << 30
    /// Bytes of one cell or XML tag: Excel's 32,767 characters, with room for escapes.
    static let tokenBytes: Int = 1 << 20
    /// Levels of XML elements; Excel writes about ten.
    static let xmlDepth: Int = 64
    /// Sheets and other parts that a workbook refers to; each is looked up among all of them.
    static let partsCount: Int = 4_096
    /// Rows of an Excel sheet.
    static let rowsCount: Int = 1_048_576
    /// Columns of an Excel sheet.
    static let columnsCount: Int = 16_384
    /// Sheets or files that an error message names.
    static let namedCount: Int = 20
}

/// A number of bytes that several steps of unpacking share.
final class ByteBudget {
    private var left: Int
    private let excess: String

    private init(_ bytes: Int, excess: String) {
        left = bytes
        self.excess = excess
    }

    /// What a file of this size may expand to.
    static func expansion(of bytes: Int) -> ByteBudget {
        ByteBudget(
            max(Limits.freeExpansionBytes, bytes * Limits.expansionFactor),
            excess: "expands to more than \(Limits.expansionFactor) times its size; if you trust "
                + "it, unpack it or save it as CSV"
        )
    }

    /// What a workbook may keep in memory.
    static func memory() -> ByteBudget {
        ByteBudget(Limits.workbookBytes, excess: "has more than 1 GiB of text; save it as CSV")
    }

    /// Throws unless this many bytes are left.
    func require(_ bytes: Int) throws(UnpackError) {
        guard bytes <= left else { throw .unreadable(excess) }
    }

    func spend(_ bytes: Int) throws(UnpackError) {
        try require(bytes)
        left -= bytes
    }
}
