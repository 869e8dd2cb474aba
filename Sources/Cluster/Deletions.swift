// Which tenants, streams and topics are deleted, and what deletes or restores one.
//
//     topic/T/S/P                      final: deleted permanently
//     topic/T/S/P/deletion/ID          one deletion; final once it has been undone
//     erased/T                         the tenant is deleted permanently
//
// Streams and tenants have the same two registers. An item is deleted while it has a deletion that
// was not undone. A restoration undoes only the deletions that its node has seen, as a consent
// removes only the opt-outs that it names. A final register never loses, so the order in which
// registers arrive decides nothing (Docs/decisions/0061).

public import Suppression

/// A tenant, one of its streams, or one of its topics.
public struct TenantItem: Hashable, Sendable {
    /// The tenant, or the one that the item belongs to.
    public let tenant: TenantID
    /// `.tenant` for the tenant itself.
    public let scope: Scope

    /// Names an item; without IDs, the tenant itself.
    public init(_ tenant: TenantID, _ stream: StreamID = .any, _ topic: TopicID = .any) {
        self.tenant = tenant
        scope = Scope(stream: stream, topic: topic)
    }

    /// The item that a setting creates; nil for every other kind of setting.
    public init?(createdBy setting: Setting) {
        switch setting {
        case .tenant(let tenant, _, _, _): self.init(tenant)
        case .stream(let tenant, let stream, _, _): self.init(tenant, stream)
        case .topic(let tenant, let stream, let topic, _): self.init(tenant, stream, topic)
        default: return nil
        }
    }

    /// The name of the register that creates it.
    var registerName: String {
        let ids: [String] =
            [tenant.raw].map { hexText($0) }
            + [scope.stream.raw, scope.topic.raw].dropLast(scope.width).map { hexText($0) }
        return ([["topic", "stream", "tenant"][scope.width]] + ids).joined(separator: "/")
    }
}

extension Register {
    /// Whether its name is that of a deletion which can be undone.
    public var isDeletion: Bool {
        let parts: [ArraySlice<UInt8>] = name.split(separator: UInt8(ascii: "/"))
        return parts.count > 3 && parts[parts.count - 2].elementsEqual("deletion".utf8)
            && ["tenant", "stream", "topic"].contains { parts[0].elementsEqual($0.utf8) }
    }
}

/// What a set of registers says about the existence of items.
public struct Deletions: Sendable {
    /// The state of one item, whatever the state of its stream or tenant is.
    public enum State: Equatable, Sendable {
        /// Not deleted, or never created.
        case present
        case restorable
        case permanentlyDeleted
    }

    /// What an admin asks for.
    public enum Request: Equatable, Sendable {
        /// Create the item, or restore it.
        case add
        /// `id` is new, and higher than those of earlier deletions as far as clocks agree.
        case delete(id: UInt64)
        /// Delete a tenant permanently, and erase its recipients' data.
        case erase
    }

    /// How a node serves a request.
    public enum Step: Sendable {
        /// Write these, and report success once a majority has them.
        case write([(Setting, final: Bool)])
        /// Ask again once the node has every setting that was acknowledged before the request.
        case waitForLease
        /// The item was deleted permanently.
        case refuse
    }

    /// A rule that the simulator leaves out, to show that it notices.
    enum Bug: CaseIterable, Sendable {
        case permanentDeletionRestored, erasedTenantRestored
        case restoresWithoutLease, reusesIDWithoutLease, repeatReusesID, retryOmitsRestoration
        case restorationUndoesUnseen
    }

    private struct Entry: Sendable {
        var isCreated: Bool = false
        var isPermanent: Bool = false
        var active: Set<UInt64> = []
        var undone: Set<UInt64> = []
    }

    var bug: Bug?
    /// A variable so that the simulator can reach the limit.
    var activeLimit: Int = Limits.deletionsCount
    private var entries: [TenantItem: Entry] = [:]

    /// Knows no item.
    public init() {}

    /// Takes the register that counts under one name; call it once for each name, in any order.
    public mutating func learn(_ setting: Setting, final: Bool) {
        switch setting {
        case .deletion(let item, let id) where final:
            entries[item, default: Entry()].undone.insert(id)
        case .deletion(let item, let id): entries[item, default: Entry()].active.insert(id)
        case .erased(let tenant) where bug != .erasedTenantRestored:
            entries[TenantItem(tenant), default: Entry()].isPermanent = true
        default:
            guard let item = TenantItem(createdBy: setting) else { return }
            entries[item, default: Entry()].isCreated = true
            if final { entries[item]?.isPermanent = true }
        }
    }

    /// The state of an item.
    public func state(of item: TenantItem) -> State {
        guard let entry = entries[item] else { return .present }
        if entry.isPermanent, bug != .permanentDeletionRestored || entry.undone.isEmpty {
            return .permanentlyDeleted
        }
        if bug == .restorationUndoesUnseen, !entry.undone.isEmpty { return .present }
        return entry.active.isEmpty ? .present : .restorable
    }

    /// Decides what a request writes.
    ///
    /// - Parameters:
    ///   - request: what the admin asks for.
    ///   - own: the setting that creates the item.
    ///   - isCurrent: the node has every setting that was acknowledged before the request.
    /// - Returns: the next step.
    public func step(_ request: Request, of own: Setting, isCurrent: Bool) -> Step {
        guard let item = TenantItem(createdBy: own) else { return .refuse }
        let entry: Entry = entries[item] ?? Entry()
        switch request {
        case .erase: return .write([(own, final: true), (.erased(item.tenant), final: true)])
        case .delete(let id):
            guard !entry.isPermanent else { return .write([(own, final: true)]) }
            // A repeat is a new deletion too: a restoration of the known ones may be on its way.
            guard let newest = entry.active.max(),
                entry.active.count >= activeLimit || bug == .repeatReusesID
            else { return .write([(.deletion(item, id: id), final: false)]) }
            guard isCurrent || bug == .reusesIDWithoutLease else { return .waitForLease }
            return .write([(.deletion(item, id: newest), final: false)])
        case .add:
            if entry.isPermanent { return .refuse }
            // Creating an item that this node has never heard of restores nothing.
            guard entry.isCreated else { return .write([(own, final: false)]) }
            guard isCurrent || bug == .restoresWithoutLease else { return .waitForLease }
            // Only this node may have the last restoration, if no majority acknowledged it.
            let repeatedCount: Int = bug == .retryOmitsRestoration ? 0 : Limits.deletionsCount
            let ids: [UInt64] = entry.active.sorted() + entry.undone.sorted().suffix(repeatedCount)
            return .write(
                [(own, final: false)] + ids.map { (.deletion(item, id: $0), final: true) }
            )
        }
    }
}
