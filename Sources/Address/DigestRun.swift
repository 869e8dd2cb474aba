// The digests of many addresses, made together.
//
// One digest is two compressions, and the second needs the first: the processor's SHA unit waits
// for itself half of the time. Compressions of different people need nothing of each other, so a
// run makes all first ones and then all second ones, and the processor overlaps them.

public import Suppression

/// Addresses that wait for their digests; reused from run to run, so that it allocates nothing.
public struct DigestRun: ~Copyable {
    /// The block that is compressed next, of each address that fits into one.
    private var blocks: [SIMD16<UInt32>] = []
    /// Of each address in order: its digest, or nil while its block waits.
    private var made: [Recipient?] = []

    /// Holds nothing.
    public init() {}

    /// Addresses so far.
    public var count: Int { made.count }

    /// Adds the address that was just read.
    public mutating func append(_ address: borrowing CanonicalAddress, for digester: Digester) {
        guard address.blockCount == 1 else { return made.append(digester.recipient(of: address)) }
        precondition(address.count > 0)
        blocks.append(address.words(ofBlock: 0))
        made.append(nil)
    }

    /// Gives the digest of each address in order, and holds nothing afterwards.
    ///
    /// The digester is the one that `append` was given.
    public mutating func finish(with digester: Digester, into recipients: inout [Recipient]) {
        var waiting: MutableSpan<SIMD16<UInt32>> = blocks.mutableSpan
        digester.compressInner(&waiting)
        recipients.removeAll(keepingCapacity: true)
        var next: Int = 0
        for recipient in made {
            recipients.append(recipient ?? digester.recipient(outerBlock: blocks[next]))
            if recipient == nil { next += 1 }
        }
        blocks.removeAll(keepingCapacity: true)
        made.removeAll(keepingCapacity: true)
    }
}
