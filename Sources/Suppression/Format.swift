// The numbers of the formats, which the disk and the peer protocol share.

/// The layouts of this release; see Docs/internals/formats.md.
public enum Format {
    /// The newest format. A node writes it only after `quell upgrade finalize`, so that the
    /// previous release can run on its data until then.
    public static let newest: UInt16 = 10
    /// The oldest format in which a cluster runs. A node raises older data to it at startup.
    public static let oldestLive: UInt16 = 9
}
