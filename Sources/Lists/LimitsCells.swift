// Bounds of one cell: how much of it is looked at, and how much may come out of it.

/// Bounds of what is read out of one cell of a list.
enum CellLimits {
    /// Addresses that one cell may name, second readings included; a cell with more gives none, so
    /// that its row is refused by its line and nobody in it is lost unseen.
    ///
    /// Excel ends a cell at 32,767 characters: 1,300 addresses of 25. A power of two above that.
    static let addresses = 2_048
    /// Bytes of one address as written: RFC 5321 has 254, escapes make four of one at most.
    static let writtenAddressBytes = 1_016
    /// Rounds of repair until nothing changes: one for each layer of escapes, of which real lists
    /// have two, and one that finds nothing.
    static let repairRounds = 4
    /// Bytes of an address (RFC 5321, 4.5.3.1.3).
    static let addressBytes = 254
    /// Bytes of what stands before the `@` (RFC 5321, 4.5.3.1.1).
    static let localBytes = 64
    /// Bytes of one label of a domain (RFC 1035, 2.3.4).
    static let labelBytes = 63
    /// Bytes of a word that a table may know; what is longer is text.
    ///
    /// The longest entry has some 40 letters of at most two bytes, and blanks may stand around it.
    static let wordBytes = 128
    /// Bytes of a cell whose tags are read one by one: 50 tags of 20 bytes.
    static let tagsBytes: Int = 1_024
    /// Bytes of the longest word that names of columns are made of: `unsubscription`, and spare.
    static let nameWordBytes = 16
    /// Bytes of a date.
    ///
    /// JavaScript's `Fri Oct 21 2022 11:02:55 GMT+0200 (Central European Summer Time)` has 66. A
    /// power of two above that.
    static let dateBytes = 128
    /// Bytes of a server's answer that are searched for its code, which stands near the beginning;
    /// RFC 5321 (4.5.3.1.5) ends a line of an answer at 512.
    static let answerBytes = 512
}
