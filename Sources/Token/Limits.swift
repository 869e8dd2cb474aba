// Every bound of this module in one place: unit in the name, derivation beside it.

enum Limits {
    /// Keys that cluster.key keeps: 65 bytes each, within the 1,024 of a key's file.
    static let clusterKeysCount = 15
    /// Bits of a link key's ID that come from its tenant's ID: 20 of 20,000 tenants share them.
    static let tenantHintBits: Int = 10
    /// Marks that one undo token may name: 32 topics that a page offers, and the eight effects that
    /// its function may add.
    static let undoItemsCount = 40
    /// Milliseconds during which a result page may undo what it reports: 15 minutes (DESIGN 4).
    static let undoMillis: UInt64 = 900_000
    /// Characters of a version or a manage link that are looked at: 1,024 suppressions take 45,100.
    static let versionCharacters: Int = 49_152
    /// Characters of the longest token that is looked at: an undo token of 40 items has 1,815.
    static let tokenCharacters = 2_048
    /// Characters of a mangled link that are looked at: a token with a reference and each character
    /// in percent-codes twice over is 880 long, and folds come on top.
    static let mangledCharacters = 1_024
    /// Last `-` and `_` that a link may have lost: of all links made before they ended in a letter
    /// or digit, one in 1,024 ended in two, one in 32,768 in three.
    static let lostCharacters = 2
    /// Characters of the value of List-Unsubscribe; the tightest budget known is Amazon SES's.
    static let headerCharacters = 870
    /// Characters of a public URL: leaves room for a link, and for a mailbox at the longest domain.
    static let publicURLCharacters = 300
    /// Days for which a return path counts: mail servers give up after five, a list that was made a
    /// week ahead and a slow gateway on the way back add to it.
    static let returnPathDays: UInt64 = 35
    /// Milliseconds of a day.
    static let dayMillis: UInt64 = 86_400_000
    /// Bytes of a message's header that are looked at: providers take some hundred KiB.
    static let headBytes = 262_144
    /// Characters of a line of a mail (RFC 5322, 2.1.1).
    static let lineCharacters = 998
    /// Characters of a domain, as the DNS has it.
    static let domainCharacters = 253
    /// Bytes of a secret that is sealed into a register: four certificates of Amazon's.
    static let sealedSecretBytes = 8_192
}
