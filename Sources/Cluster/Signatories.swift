// Decides which replicated settings (registers) are valid. Every setting from a peer or from disk
// passes through here.
//
// Who must sign depends on the setting:
// - The first signer of `cluster/secret` that the node sees is the cluster's founder.
// - The settings `recovery/` and `signers/` name the admin keys (Roster.swift).
// - An ordinary setting needs an admin's signature, and is valid until that key is retired.
// - An API key that may deploy a function can sign `function/NAME` (DeployRight.swift).
// - A sign-up key can sign the first settings and the branding of a tenant (SignUpRights.swift).
// - Voter lists after the first are unsigned, because a majority chooses them. After a recovery,
//   they include the list that an admin signed (Charter.swift).
// - An automatic rollback of a function is unsigned, and can only select code that a trusted
//   deployer has signed.
// - A setting of an unknown kind is ignored, but kept for a release that knows it.
//
// For each name, the node keeps the winning setting of every signer (Filing.swift). The setting in
// effect is the winner among the current admins' settings, so the order of arrival does not matter.
// A setting from an unknown signer is kept in case that key becomes an admin. A setting from a
// retired key has no effect. Once a further key is retired, that setting is obsolete: it stays on
// disk, but is neither verified nor kept here.
//
// Retiring a key changes at once every value that depended on it. Where another admin has signed
// the same value, only the signature in `believed` changes, and `review` does that in batches.
//
// An order to purge a tenant counts without a signature, and removes the tenant's other settings.
//
// A setting that can never become valid is replaced by an empty setting named `refused`. The node
// thereby records the invalid setting's write ID as received, and does not request it again.
//
// A node that knows no founder yet trusts the cluster that it joins. For the guarantees and their
// limits, see Docs/decisions/0015 and 0026.

public import Suppression

/// The reason why a setting is not valid.
public enum RegisterFault: Equatable, Sendable {
    /// The value cannot be decoded, or belongs to a setting of another name.
    case malformed
    /// The setting needs a signature and has no valid one.
    case unsigned
    /// The signer is not a known admin key of this cluster.
    case stranger
    /// The signer is an admin key that was retired.
    case retired
    /// The setting can be written only once, and already has another value.
    case second

    /// The reason as text for the log.
    public var words: String {
        switch self {
        case .malformed: "the value does not match the setting's name"
        case .unsigned: "no valid signature"
        case .stranger: "not signed by an admin key"
        case .retired: "signed by a key that was retired"
        case .second: "it is immutable and already has another value"
        }
    }
}

/// A cluster's replicated settings from all signers, and the ones that are in effect.
public struct Signatories: Sendable {
    /// The currently effective version of each setting, keyed by the setting's name.
    public private(set) var believed: [[UInt8]: Register] = [:]
    /// The current and retired admin keys; nil until the node knows which key created the cluster.
    public private(set) var roster: Roster?
    /// The setting that lists the admin keys; nil while the cluster has its original admin keys.
    public private(set) var rosterRegister: Register?
    /// The cluster's recovery keys, oldest first; each entry is a public encryption key followed by
    /// a public signing key.
    public private(set) var recoveryKeys: [[UInt8]] = []
    /// The purged tenants, none of whose other settings is kept.
    public private(set) var purged: PurgeOrders = PurgeOrders()
    /// Each admin's latest version of each setting, indexed by the setting's name and then by the
    /// admin key.
    private var kept: [[UInt8]: [[UInt8]: Register]] = [:]
    /// For each admin key, the names of the settings that would change if the key were retired.
    ///
    /// The unsigned settings are listed under the empty key.
    private var dependents: [[UInt8]: Set<[UInt8]>] = [:]
    /// The names of the settings whose signer must change together with the list of admin keys.
    private var signerSensitive: Set<[UInt8]> = []
    /// The keys that have a setting in `kept`.
    private var patrons: Set<[UInt8]> = []
    /// Names that have the right value in `believed`, but whose signer and whose entry in
    /// `dependents` may date from before the last retirement.
    private var unreviewed: [[UInt8]] = []
    private var signUps: SignUpRights = SignUpRights()
    private var secret: Register?
    /// The names of the settings whose effective value has changed since the last call of
    /// `takeChanged`.
    private var changed: Set<[UInt8]> = []

    /// Whether settings count without a signature, as on a site, whose upstream nodes check them.
    public let trustsUpstream: Bool

    /// Creates the initial state, before any setting or admin key is known.
    public init(trustsUpstream: Bool = false) { self.trustsUpstream = trustsUpstream }

    /// The key that signed the cluster's secret; nil until that setting has arrived.
    public var founder: [UInt8]? { secret?.author }

    /// All settings in memory, including those that are not in effect.
    public var all: [Register] { kept.values.flatMap(\.values) }

    /// Returns each signer's latest version of the named setting, whether or not it is in effect.
    package func all(named name: [UInt8]) -> [Register] { kept[name]?.values.map { $0 } ?? [] }

    /// Returns one signer's latest version of a setting, even an obsolete one.
    ///
    /// `stored` reads a setting by its name on disk.
    package func version(
        of name: [UInt8],
        by patron: [UInt8],
        stored: ([UInt8]) throws -> Register?
    ) rethrows -> Register? {
        if let register = kept[name]?[patron] { return register }
        guard roster?.retired.contains(patron) == true else { return nil }
        var names: [[UInt8]] = [Register.filedName(name, by: patron)]
        if patron == founder { names.append(name) }
        let found: [Register] = try names.compactMap { try stored($0)?.unfiled }
        return found.filter { $0.patron == patron }.max { $1.wins(over: $0) }
    }

    /// Whether a setting has no effect because its signer was retired before the latest retirement.
    ///
    /// The latest retirement may lose against a concurrent change of the admin keys, and that key's
    /// settings then count again. Any list of admin keys may name a retired key's voters as valid.
    package func isObsolete(_ register: Register) -> Bool {
        guard let roster, roster.retired.count > 1 else { return false }
        return roster.retired.dropLast().contains(register.patron)
            && register.name != Setting.votersName && doubts(register) == .retired
    }

    /// Returns the names of the settings whose effective version has changed since the last call.
    package mutating func takeChanged() -> Set<[UInt8]> {
        defer { changed = [] }
        return changed
    }

    /// Reviews the next batch of the settings that a retirement has left for later.
    ///
    /// - Returns: whether `takeChanged` would return a name.
    @discardableResult
    package mutating func review() -> Bool {
        for name in unreviewed.suffix(Limits.reviewedSettingsCount) { believe(name) }
        unreviewed.removeLast(min(unreviewed.count, Limits.reviewedSettingsCount))
        return !changed.isEmpty
    }

    /// Checks whether a setting is permanently invalid, and so must not be stored.
    ///
    /// As a side effect, the key that signed the first cluster secret is recorded as the cluster's
    /// founder.
    ///
    /// - Parameters:
    ///   - register: the setting as it came from a peer or from disk.
    ///   - isSigned: whether its signature is valid, and that of its `grant`, if it has one. It is
    ///     not evaluated for an obsolete setting.
    /// - Returns: the reason to refuse it, or nil if it may be stored.
    public mutating func refuses(
        _ register: Register,
        isSigned: @autoclosure () -> Bool
    ) -> RegisterFault? {
        guard !isObsolete(register) else { return .retired }
        guard !register.name.starts(with: Register.folder) else { return .malformed }
        let setting: Setting
        do {
            guard let known = try Setting(register) else { return nil }
            setting = known
        } catch { return .malformed }
        guard setting.registerName == register.name, register.generation > 0, register.canBeFiled
        else { return .malformed }
        if case .voters(let set) = setting, set.generation != register.generation {
            return .malformed
        }
        if trustsUpstream { return nil }
        if register.author.isEmpty, register.signature.isEmpty {
            if setting.isOfVoters(register), register.patron.isEmpty { return nil }
            guard register.isChartered(by: { _ in true }) else { return .unsigned }
        }
        guard isSigned() else { return .unsigned }
        switch setting {
        case .clusterSecret:
            // Only the first secret counts; another one would belong to another cluster.
            if secret == nil { secret = register }
            guard register.author == founder else { return .stranger }
            return register.value == secret?.value ? nil : .second
        case .recovery(let after, _):
            guard register.author == after else { return .stranger }
            let first = kept[register.name]?[after]
            return first == nil || first?.value == register.value ? nil : .second
        default: return doubts(register) == .retired ? .retired : nil
        }
    }

    /// Returns nil if the setting's signer is currently authorized, and otherwise the reason: the
    /// key is retired or unknown.
    public func doubts(_ register: Register) -> RegisterFault? {
        guard let roster else { return nil }
        // The usual case needs no decoding.
        if !register.hasFoundingName, roster.admins.contains(register.patron) { return nil }
        switch register.standing {
        case .unknown, .secret: return nil
        case .recovery:
            let isInChain = register.author == founder || roots.contains(register.author)
            return isInChain ? nil : .stranger
        case .roster: return register.author == rosterRegister?.author ? nil : .stranger
        case .setting:
            let patron = register.patron
            if patron.isEmpty || roster.admins.contains(patron) { return nil }
            if register.name == Setting.votersName, register.seal == roster.charter { return nil }
            if roster.retired.contains(patron) { return .retired }
            let isTaken: Bool = roster.admins.contains { kept[register.name]?[$0] != nil }
            let isAllowed: Bool = SignUpRights.allows(register, in: self, hasAdminsVersion: isTaken)
            return isAllowed ? nil : .stranger
        }
    }

    /// Stores a setting, which the caller must first have validated with `refuses`.
    ///
    /// - Returns: whether the settings in effect may have changed.
    @discardableResult
    public mutating func keep(_ register: Register) -> Bool {
        guard shelve(register) else { return false }
        if register.name.starts(with: PurgeOrders.namePrefix) { removePurgedSettings() }
        guard !register.isOfFounding else {
            believeAnew(after: [register], replacing: roster)
            return true
        }
        let before = believed[register.name]
        believe(register.name)
        let now = believed[register.name]
        return now.map { before?.says(as: $0) != true } ?? (before != nil)
    }

    /// Stores many settings in any order, such as all from disk or from an upstream node.
    ///
    /// `isSigned` checks each setting's signatures, as for `refuses`.
    /// - Returns: the invalid settings, except harmless ones from retired or unknown signers.
    public mutating func keep(
        _ registers: [Register],
        isSigned: (Register) -> Bool
    ) -> [(register: Register, fault: RegisterFault)] {
        var faults: [(register: Register, fault: RegisterFault)] = []
        var taken: [Register] = []
        let before: Roster? = roster
        // The list of admin keys comes first, because it decides which settings are obsolete.
        for isFounding in [true, false] {
            for register in registers where register.isOfFounding == isFounding {
                guard !isObsolete(register), kept[register.name]?[register.patron] != register
                else { continue }
                if let fault = refuses(register, isSigned: isSigned(register)), fault != .retired {
                    faults.append((register, fault))
                } else if shelve(register) {
                    taken.append(register)
                }
            }
            if isFounding, !taken.isEmpty { chooseRoster() }
        }
        if taken.contains(where: { $0.name.starts(with: PurgeOrders.namePrefix) }) {
            removePurgedSettings()
            taken.removeAll { kept[$0.name] == nil }
        }
        if before == nil && !trustsUpstream || taken.contains(where: \.isOfFounding) {
            believeAnew(after: taken, replacing: before)
        } else {
            for register in taken { believe(register.name) }
        }
        faults += taken.compactMap { one in doubts(one).map { (one, $0) } }
        return faults.filter {
            $0.fault != .retired && $0.fault != .stranger || isNews($0.register)
        }
    }

    /// Returns the state with only these settings and the same founder.
    ///
    /// `isSigned` is called only for settings that are not stored already.
    package func replaced(by registers: [Register], isSigned: (Register) -> Bool) -> Signatories {
        var next: Signatories = Signatories(trustsUpstream: trustsUpstream)
        let founding: [Register] = secret.map { [$0] } ?? []
        _ = next.keep(founding + registers) { kept[$0.name]?[$0.patron] == $0 || isSigned($0) }
        next.changed.formUnion(changed.union(believed.keys))
        return next
    }

    /// Whether accepting this setting's signer would change the settings in effect.
    ///
    /// Nodes keep replicating the settings that a key signed before it was retired. Those old
    /// settings change nothing, and must not be reported as forged.
    public func isNews(_ register: Register) -> Bool {
        if register.standing == .roster { return !roots.contains(register.author) }
        if purged.purgedOwner(ofSetting: register.name) != nil { return false }
        guard let now = believed[register.name] else { return true }
        return register.wins(over: now) && !register.says(as: now)
    }

    /// Returns a copy of the setting renamed for storage on disk, where the name may include the
    /// signing admin's key, so that different admins' versions do not overwrite each other.
    ///
    /// Until the node knows which key created the cluster, `hasOthers` tells it whether there may
    /// be several admin keys.
    public func filed(_ register: Register, hasOthers: Bool) -> Register {
        if let tenant = PurgeOrders.tenant(orderedBy: register.name) {
            return PurgeOrders.order(for: tenant)
        }
        guard register.standing == .setting || register.standing == .roster else { return register }
        guard let founder else { return hasOthers ? register.filed : register }
        let patron = register.patron
        let isAlone = rosterRegister == nil && (patron.isEmpty || patron == founder)
        return isAlone ? register : register.filed
    }

    /// Returns settings that another admin must sign again before `admin` is retired, and how many
    /// remain beyond those.
    ///
    /// The result includes unsigned settings. On disk, those share their names with the settings
    /// signed by the cluster's first admin key, so that key could overwrite them.
    public func resting(
        on admin: [UInt8],
        atMost count: Int
    ) -> (batch: [(register: Register, generation: UInt64)], remainingCount: Int) {
        let signed: Set<[UInt8]> = dependents[admin] ?? []
        let others: [[UInt8]] = (dependents[[]] ?? []).union(unreviewed).filter {
            !signed.contains($0) && generationToSignAgain($0, without: admin) != nil
        }
        let names: [[UInt8]] = Array((others + signed.prefix(count)).prefix(count))
        var batch: [(register: Register, generation: UInt64)] = []
        for name in names.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            if let register = believed[name],
                let generation = generationToSignAgain(name, without: admin)
            {
                batch.append((register, generation))
            }
        }
        return (batch, others.count + signed.count - names.count)
    }

    /// Returns the version number (generation) under which a setting must be signed again to stay
    /// in effect without `admin`; nil if it need not be.
    private func generationToSignAgain(_ name: [UInt8], without admin: [UInt8]) -> UInt64? {
        guard let register = believed[name], name != Setting.votersName else { return nil }
        var next: Register?
        for (patron, other) in kept[name] ?? [:]
        where patron != admin && !patron.isEmpty && doubts(other) == nil {
            if next.map(other.wins) ?? true { next = other }
        }
        guard next?.says(as: register) != true, register.standing == .setting else { return nil }
        // If another admin's value has the same generation, use the next number. A tie is decided
        // by comparing bytes that include the signer, so the newly signed setting might lose.
        return register.generation + (next?.generation == register.generation ? 1 : 0)
    }

    /// The current list of admin keys, for the caller to edit when it adds or retires a key.
    ///
    /// The list includes the signature that authorizes the current voters, so that they stay valid
    /// if the key that made that signature is retired.
    public var nextRoster: Roster? {
        var next = roster
        next?.charter = believed[Setting.votersName]?.seal ?? []
        return next
    }

    /// The public signing key of each recovery key.
    public var roots: [[UInt8]] { recoveryKeys.map { Array($0.suffix(32)) } }

    private mutating func shelve(_ register: Register) -> Bool {
        guard register != .refused, purged.purgedOwner(ofSetting: register.name) == nil else {
            return false
        }
        // Only the name counts: refusing an order would revive a tenant without its records.
        if let tenant = PurgeOrders.tenant(orderedBy: register.name) {
            kept[register.name] = [[]: PurgeOrders.order(for: tenant)]
            return purged.insert(tenant)
        }
        switch register.setting {
        case .clusterSecret?:
            if secret == nil { secret = register }
            signerSensitive.insert(register.name)
        // A deploy key's setting is copied, with its signature, into the settings that it signs.
        case .recovery?, .signers?, .voters?, .key(_, _, _, _, .some, _)?:
            signerSensitive.insert(register.name)
        default: break
        }
        let patron = register.patron
        if let old = kept[register.name]?[patron], !register.wins(over: old) { return false }
        kept[register.name, default: [:]][patron] = register
        patrons.insert(patron)
        return true
    }

    private mutating func removePurgedSettings() {
        let names: [[UInt8]] = kept.keys.filter { purged.purgedOwner(ofSetting: $0) != nil }
        for name in names { kept[name] = nil }
        for name in names { believe(name) }
    }

    private func best(of name: [UInt8]) -> Register? {
        kept[name]?.values.filter { doubts($0) == nil }.max { $1.wins(over: $0) }
    }

    /// Applies newly stored settings that may have changed the list of admin keys.
    private mutating func believeAnew(after taken: [Register], replacing old: Roster?) {
        let before: Set<[UInt8]> = Set(old?.admins ?? [])
        chooseRoster()
        let after: Set<[UInt8]> = Set(roster?.admins ?? [])
        let retired: Set<[UInt8]> = before.subtracting(after)
        // `dependents` covers the loss of one key, and only once every setting has been reviewed.
        guard !before.isEmpty, patrons.isDisjoint(with: after.subtracting(before)),
            retired.count <= (unreviewed.isEmpty ? 1 : 0)
        else {
            unreviewed = []
            for name in kept.keys { believe(name) }
            return
        }
        for name in signerSensitive { believe(name) }
        for register in taken { believe(register.name) }
        guard !retired.isEmpty || roster?.retired != old?.retired else { return }
        for name in retired.flatMap({ dependents[$0] ?? [] }) { believe(name) }
        unreviewed = Array(kept.keys)
        review()
    }

    private mutating func chooseRoster() {
        if let secret, case .clusterSecret(_, let others)? = secret.setting {
            let first = Roster(founder: secret.author, admins: [secret.author] + others)
            (roster, rosterRegister, recoveryKeys) = (first, nil, [])
            var last = secret.author
            while let register = kept[Setting.recovery(after: last, key: []).registerName]?[last],
                case .recovery(_, let key)? = register.setting, !recoveryKeys.contains(key)
            {
                recoveryKeys.append(key)
                last = Array(key.suffix(32))
                guard let signed = kept[Setting.signers(first).registerName]?[last],
                    case .signers(let named)? = signed.setting
                else { continue }
                (roster, rosterRegister) = (named, signed)
            }
        }
    }

    private mutating func believe(_ name: [UInt8]) {
        if let versions = kept[name], versions.values.contains(where: { isObsolete($0) }) {
            let others: [[UInt8]: Register] = versions.filter { !isObsolete($0.value) }
            kept[name] = others.isEmpty ? nil : others
        }
        let now: Register? = best(of: name)
        let before: Register? = believed[name]
        if now != before {
            believed[name] = now
            changed.insert(name)
        }
        if let patron = before?.patron { dependents[patron]?.remove(name) }
        if let patron = now?.patron, generationToSignAgain(name, without: patron) != nil {
            dependents[patron, default: []].insert(name)
        }
        if let roster {
            for (patron, version) in kept[name] ?? [:]
            where !patron.isEmpty && !roster.admins.contains(patron)
                && !roster.retired.contains(patron)
            {
                signUps.note(version)
            }
        }
        guard now?.value != before?.value, let register = now ?? before else { return }
        for other in signUps.affected(by: register) { believe(other) }
    }
}

extension Register {
    /// The role that a setting has in deciding who may sign.
    fileprivate enum Standing { case secret, recovery, roster, setting, unknown }

    fileprivate var standing: Standing {
        switch setting {
        case nil: .unknown
        case .clusterSecret?: .secret
        case .recovery?: .recovery
        case .signers?: .roster
        default: .setting
        }
    }

    /// Whether the name permits `isOfFounding` to be true.
    fileprivate var hasFoundingName: Bool {
        name.starts(with: "cluster".utf8) || name.starts(with: "recovery".utf8)
            || name.starts(with: "signers".utf8)
    }

    /// The decoded setting; nil if its kind is unknown or its value is malformed.
    public var setting: Setting? {
        do { return try Setting(self) } catch { return nil }
    }

    /// Whether this setting holds the cluster secret, a recovery key or the list of admin keys, all
    /// of which a restore writes anew.
    public var isOfFounding: Bool {
        hasFoundingName && standing != .setting && standing != .unknown
    }

    /// The admin key and signature that authorize this voter list; empty if no admin signed it or a
    /// list that it includes.
    fileprivate var seal: [UInt8] {
        let signed = grant ?? self
        return signed.author + signed.signature
    }

    /// Whether two settings are equal apart from their signers.
    package func says(as other: Register) -> Bool {
        generation == other.generation && final == other.final && value == other.value
    }
}

extension Setting {
    /// Whether voters may write this setting without an admin's signature.
    ///
    /// That applies to a change of voters and to an automatic rollback of a function. Their
    /// generations are bounded, so that an admin can always write a higher one.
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
