// Whose settings are believed: the one gate that every register passes, from peers and from disk.
//
//     cluster/secret      signed by F           F is the founder: the first one that is seen
//     admin/K             signed by an admin    K may sign as well, unless a restore ended it
//     any other setting   signed by an admin    believed
//     function/NAME       signed by a key that an admin lets deploy it (DeployRight.swift)
//     voters              by nobody, above 1    chosen by a majority, which no signature can show;
//                                               in a later era with its charter (Charter.swift)
//     function/NAME       by nobody             voters took a version back; it runs no code but
//                                               what a trusted deployer has signed
//     an unknown kind                           means nothing here; kept for the release that
//                                               knows it
//
// What is refused is refused by every node that knows the founder, whatever came before, so all of
// them keep the same: in its place an empty register under one name, `refused`. The write counts as
// held, nobody asks for it again, and it cannot push out a setting that was there.
//
// A directory that has no founder yet believes whom it joins. What all this proves and what it does
// not: Docs/decisions/0015-signed-settings.md.

public import Suppression

/// Why a register is refused, for ever.
public enum RegisterFault: Equatable, Sendable {
    /// The value is none of its kind, or belongs to another name.
    case malformed
    /// No signature that fits, where one must be.
    case unsigned
    /// Signed by somebody who is no admin of this cluster.
    case stranger

    /// For the log.
    public var words: String {
        switch self {
        case .malformed: "the value does not fit the name"
        case .unsigned: "no valid signature"
        case .stranger: "signed by nobody who is an admin"
        }
    }
}

/// The admins of a cluster, as its registers name them.
///
/// The set only grows.
public struct Signatories: Equatable, Sendable {
    /// Who signed the cluster's secret; nil while that has not been seen.
    public private(set) var founder: [UInt8]?
    private var admins: Set<[UInt8]> = []

    /// Knows nobody.
    public init() {}

    /// Judges a register, and learns from one that names an admin.
    ///
    /// - Parameters:
    ///   - register: as it came, from a peer or a disk.
    ///   - isSigned: whether the author named in it has signed it, and that of its `grant` that.
    /// - Returns: nil when it is believed.
    public mutating func refuses(_ register: Register, isSigned: Bool) -> RegisterFault? {
        let setting: Setting
        do {
            guard let known = try Setting(register) else { return nil }
            setting = known
        } catch { return .malformed }
        guard setting.registerName == register.name, register.generation > 0 else {
            return .malformed
        }
        if case .voters(let set) = setting, set.generation != register.generation {
            return .malformed
        }
        if register.author.isEmpty, register.signature.isEmpty {
            if setting.isOfVoters(register) { return nil }
            let isChartered = register.isChartered(by: { founder == nil || isAdmin($0) })
            return isSigned && isChartered ? nil : .unsigned
        }
        guard isSigned else { return .unsigned }
        if case .clusterSecret = setting, founder == nil { founder = register.author }
        guard let founder else { return nil }
        // The secret is its founder's alone: a second one would be a second cluster.
        if case .clusterSecret = setting { return register.author == founder ? nil : .stranger }
        guard isAdmin(register.author) || register.isGranted(by: { isAdmin($0) }) else {
            return .stranger
        }
        if case .admin(let publicKey, _, _) = setting, !register.final { admins.insert(publicKey) }
        return nil
    }

    private func isAdmin(_ key: [UInt8]) -> Bool { key == founder || admins.contains(key) }

    /// Judges all registers of a directory: the founder's first, then the admins', then the rest.
    ///
    /// `isSigned` is asked about each, as for one register.
    public mutating func sort(
        _ registers: [Register],
        isSigned: (Register) -> Bool
    ) -> (believed: [Register], refused: [(register: Register, fault: RegisterFault)]) {
        var rest = registers.map { (register: $0, isSigned: isSigned($0)) }
        for one in rest where one.register.name == Signatories.secretName {
            _ = refuses(one.register, isSigned: one.isSigned)
        }
        var before = -1
        while founder != nil, admins.count > before {
            before = admins.count
            for one in rest where one.register.name.starts(with: Signatories.adminPrefix) {
                _ = refuses(one.register, isSigned: one.isSigned)
            }
        }
        var refused: [(register: Register, fault: RegisterFault)] = []
        rest.removeAll { one in
            guard let fault = refuses(one.register, isSigned: one.isSigned) else { return false }
            refused.append((one.register, fault))
            return true
        }
        return (rest.map(\.register), refused)
    }

    private static let secretName = Array("cluster/secret".utf8)
    private static let adminPrefix = Array("admin/".utf8)
}

extension Setting {
    /// Whether voters may have written this without a person.
    ///
    /// That is: later voters, or a version taken back. Such generations stay low, so that whoever
    /// signs can always go above them.
    fileprivate func isOfVoters(_ register: Register) -> Bool {
        guard !register.final, register.generation > 1,
            register.generation < Limits.unsignedGenerationsEnd
        else { return false }
        switch self {
        case .voters: return true
        case .function(let activation): return activation.revert != nil && activation.trial == nil
        default: return false
        }
    }
}

extension Message {
    /// The same message, with what stands in the place of each register after it was judged.
    public func replacingRegisters(_ judged: (Register) -> Register) -> Message {
        switch self {
        case .changes(let changes) where changes.contains { $0.register != nil }:
            return .changes(changes.map { $0.replacingRegister(judged) })
        case .page(let page):
            let entries = page.entries.map { entry -> PageEntry in
                switch entry {
                case .merged(let merged):
                    guard let register = merged.register else { return entry }
                    return .merged(Merged(.register(judged(register)), dots: merged.dots))
                case .change(let change): return .change(change.replacingRegister(judged))
                }
            }
            return .page(
                Page(
                    number: page.number,
                    entries: entries,
                    held: page.held,
                    reached: page.reached,
                    isLast: page.isLast
                )
            )
        default: return self
        }
    }
}

extension Change {
    fileprivate func replacingRegister(_ judged: (Register) -> Register) -> Change {
        guard case .register(let register) = body else { return self }
        return Change(dot: dot, time: time, request: request, body: .register(judged(register)))
    }
}
