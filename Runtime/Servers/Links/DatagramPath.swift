// Whether UDP packets reach the peer of one connection.
//
// The peer confirms over TCP, with its next ping, that packets have arrived. Until the first
// confirmation, and whenever one is overdue, packets are also sent over TCP. Each direction is
// judged separately, because a firewall may block only one.

/// The confirmations of one connection; times are milliseconds on the server's clock.
struct DatagramPath {
    /// A UDP packet has arrived since this node last sent a confirmation.
    var owesConfirmation: Bool = false
    private var isConfirmed: Bool = false
    /// The packets sent since the last confirmation: their number, and the first and last time.
    private var unconfirmedCount: Int = 0
    private var first: UInt64 = 0
    private var last: UInt64 = 0

    /// Whether the packet that was sent last must also go over TCP.
    var needsStream: Bool { !isConfirmed || last >= first + Limits.datagramOverdueMilliseconds }

    /// Whether so many packets were lost, for so long, that an operator should know.
    var isBlocked: Bool {
        unconfirmedCount >= Limits.datagramBlockedCount
            && last >= first + Limits.datagramBlockedMilliseconds
    }

    mutating func sent(now: UInt64) {
        if unconfirmedCount == 0 { first = now }
        last = now
        unconfirmedCount += 1
    }

    mutating func confirmed() {
        isConfirmed = true
        unconfirmedCount = 0
    }
}
