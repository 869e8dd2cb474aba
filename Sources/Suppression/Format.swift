// The numbers of the formats, which the disk and the peer protocol share.

/// The layouts of this release; see Docs/internals/formats.md.
public enum Format {
    /// The newest format, which a node writes only after `quell upgrade finalize`.
    public static let newest: UInt16 = 10
    /// The oldest format in which a cluster runs; a node raises older data to it at startup.
    public static let oldestLive: UInt16 = 9
}
