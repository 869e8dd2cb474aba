// The part of the Core's queues that senders' writes cannot take.
//
// Worker threads pace each tenant, but the writes of many cache nodes and peers add up. A quarter
// of the waiting writes and of the pending changes is therefore kept for recipients' own opt-outs
// and for settings, such as the revocation of a key.

import Suppression

extension Core {
    /// Whether one more write of a sender may wait.
    func hasRoomBesideReserve(for request: WriteRequest) -> Bool {
        gate.waitingCount < Limits.besideReserve(Limits.waitingWritesCount)
            && pending.count < Limits.besideReserve(bounds.pendingChangesCount)
            && (request.stamp == nil || remembered.count < Limits.rememberedRequestsCount)
    }

    /// The number of pending changes from which this pushed one is left to a later pull.
    func pendingLimit(forPushed change: Change) -> Int {
        let isOfSender: Bool =
            switch change.body {
            case .suppress(_, let suppression): !suppression.source.isRecipient
            case .list, .consent: true
            default: false
            }
        let all: Int = bounds.pendingChangesCount
        return isOfSender ? Limits.besideReserve(all) : all
    }
}

extension Draft {
    /// Whether a sender or its provider asks for it, and not a recipient or an admin.
    public var isOfSender: Bool {
        switch self {
        case .suppress(_, let source, _, _): !source.isRecipient
        case .list, .consent, .repeats: true
        case .register, .refs: false
        }
    }
}

extension Source {
    fileprivate var isRecipient: Bool { self == .oneClick || self == .page || self == .mail }
}

extension Limits {
    fileprivate static func besideReserve(_ count: Int) -> Int { count - count / 4 }
}
