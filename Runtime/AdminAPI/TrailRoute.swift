// `GET /v1/trail`: the audit log, as far as this node saw it.
//
// Most entries are writes of registers, whose signature names the admin. Resubscriptions and
// erasures name the key of their request (Storage's RecipientAct). A bulk undo is no setting; it
// writes the register `undo` only to appear here.

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Storage
import Suppression
import Token
import Wire

/// A request for the first page that waits until a checkpoint has stored the newest entries.
struct AuditRead {
    let exchange: Exchange
    let through: UInt64
    let deadline: Deadline
}

extension AdminService {
    func trail(
        _ call: Call,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let place: [UInt8] = try call.place()
        let last: UInt64 = history.lastAudited
        guard place.isEmpty, try !history.hasCheckpointed(last) else {
            try auditPage(after: place, into: &answer)
            return .answered
        }
        history.requestCheckpoint()
        let deadline: Deadline = Deadline(after: Limits.auditReadNanos, from: now().running)
        auditReads.append(AuditRead(exchange: exchange, through: last, deadline: deadline))
        return .later
    }

    /// Responds to the reads whose checkpoint has finished or is overdue.
    package func resumeAuditReads() {
        while let read = auditReads.first {
            let isStored: Bool = (try? history.hasCheckpointed(read.through)) == true
            guard isStored || read.deadline.hasPassed(at: now().running) else { return }
            auditReads.removeFirst()
            listener.complete(read.exchange) { answer in
                do { try auditPage(after: [], isComplete: isStored, into: &answer) } catch {
                    answer.unavailable("This node cannot read its state.")
                }
            }
        }
    }

    private func auditPage(
        after place: [UInt8],
        isComplete: Bool = true,
        into answer: inout HTTPAnswer
    ) throws {
        let page = try history.acts(after: place, limit: Limits.historyPageCount)
        let authors = self.authors
        let repeats: [Bool] = try page.acts.map { try isSignedAgain($0.register) }
        answer.json { json in
            json.beginObject()
            json.key("acts")
            json.beginArray()
            for (act, isRepeat) in zip(page.acts, repeats) {
                let register = act.register
                json.beginObject()
                json.key("at")
                if act.millis > 0 { json.time(millis: act.millis) } else { json.null() }
                json.field("setting", register.printableName)
                json.field("generation", String(register.generation))
                // A deletion's own register is final when the item is restored.
                json.field("ended", register.final != register.isDeletion)
                if let done = RecipientAct(register), let dot = act.dot {
                    json.field("by", catalog.actorName(done.actor)?.words)
                    json.field("what", words(of: done, dot))
                    json.field("tenant", tenantName(done.tenant))
                } else {
                    let unnamed: String? = register.author.isEmpty ? nil : hexText(register.author)
                    let author: String? = authors[register.author] ?? unnamed
                    json.field("by", register.isOfKnownKind ? author : nil)
                    json.field("what", words(of: register, authors))
                    json.field("tenant", tenantName(of: register))
                    if isRepeat { json.field("signed_again", true) }
                }
                json.endObject()
            }
            json.endArray()
            json.field("next", page.next.map { hexText($0) })
            if !isComplete { json.field("incomplete", true) }
            json.endObject()
        }
    }

    /// Who may ever have signed, by public key.
    private var authors: [[UInt8]: String] {
        var names: [[UInt8]: String] = [:]
        let deployers: [Register] = catalog.keys { $0.scopes.union($0.asleep).contains(.deploy) }
            .flatMap { catalog.registers(of: .key($0.tenant, name: Array($0.name.utf8))) }
        for register in catalog.registers(of: .cluster) + deployers {
            switch register.setting {
            case .admin(let publicKey, _, let name, _)?:
                names[publicKey] = "admin " + (name.isEmpty ? "first" : name)
            case .key(_, let name, _, _, let right?, _)?: names[right.publicKey] = "key " + name
            case .signUpKey(let publicKey, _, let name)?: names[publicKey] = "key " + name
            default: continue
            }
        }
        return names
    }

    /// Whether an entry only repeats a retired admin's setting under another admin's signature.
    private func isSignedAgain(_ register: Register) throws -> Bool {
        let signatories: Signatories = self.signatories
        guard let roster = signatories.roster else { return false }
        // Admins in the order of their retirement, then those who still sign.
        let order: [[UInt8]] = roster.retired + roster.admins
        guard let place = order.firstIndex(of: register.author) else { return false }
        func version(by patron: [UInt8]) throws -> Register? {
            try signatories.version(of: register.name, by: patron, stored: history.storedSetting)
        }
        let latest: Register? = try version(by: register.author)
        let isLatest: Bool =
            latest?.author == register.author && latest?.generation == register.generation
        let own: Register? = isLatest ? latest : nil
        // The empty key stands for the voters. The admin retired last is the likeliest match.
        let patrons: [[UInt8]] = [[]] + roster.retired.prefix(place)
        return try patrons.reversed().contains { (patron: [UInt8]) throws -> Bool in
            guard let earlier = try version(by: patron), earlier.final == register.final,
                earlier.author != register.author
            else { return false }
            // Signing again raises the generation only to break a tie.
            guard let own else { return earlier.generation == register.generation }
            return own.value == earlier.value && register.generation &- earlier.generation <= 1
        }
    }

    /// A purged tenant has only its ID, which the entry of the purge shows beside the name.
    private func tenantName(_ id: TenantID) -> String? {
        if catalog.isPurged(id) { return hexText(id.raw) }
        return catalog.tenant(id).map { String(decoding: $0.name, as: UTF8.self) }
    }

    /// The tenant whose ID is the second part of a setting's name.
    private func tenantName(of register: Register) -> String? {
        let parts: [Substring] = register.printableName.split(separator: "/")
        let kinds: [Substring] = [
            "tenant", "stream", "topic", "key", "token-key", "secret", "erased", "key-limits",
            "domain-rules",
        ]
        guard parts.count > 1, let id = UInt64(parts[1], radix: 16),
            kinds.contains(parts[0]) || TenantValue.Kind(rawValue: String(parts[0])) != nil
        else { return nil }
        return tenantName(TenantID(raw: id))
    }

    private func words(of act: RecipientAct, _ dot: Dot) -> String {
        let tenant: String = tenantName(act.tenant) ?? hexText(act.tenant.raw)
        guard act.isErasure else {
            let names = catalog.tenant(act.tenant)?.words(of: act.scope)
            let place: String =
                names.map { String(decoding: $0 + [0x3A] + $1, as: UTF8.self) } ?? "?"
            let reason: String = act.reason.word
            return "a recipient of \(tenant) in \(place) (\(reason)), write \(dot.historyID)"
        }
        let who: String = act.count == 1 ? "a recipient" : "\(act.count) recipients"
        let id: String = act.importID.map { " " + hexText($0.raw) } ?? ""
        return "\(who) of \(tenant) by \(act.source.name)\(id), write \(dot.historyID)"
    }

    /// What a write said, and for which tenant.
    private func words(of register: Register, _ authors: [[UInt8]: String]) -> String? {
        let words: String? = subject(of: register, authors)
        guard let tenant = tenantName(of: register) else { return words }
        let parts: [Substring] = register.printableName.split(separator: "/")
        let action: String = register.isDeletion && register.final ? "restoration of " : ""
        switch parts[0] {
        case "tenant": return action + "tenant " + tenant
        case "key", "erased": return words
        case "secret": return "secret \(parts[parts.count - 1]) of \(tenant)"
        default: return action + "\(words ?? String(parts[0])) of \(tenant)"
        }
    }

    /// What a write said; of a secret, what its name says.
    private func subject(of register: Register, _ authors: [[UInt8]: String]) -> String? {
        let parts = register.printableName.split(separator: "/").map { String($0) }
        let secrets: [String: String] = [
            "cluster-key": "cluster key", "link-secret": "link secret", "token-key": "link key",
            "receipt-key": "receipt key", "signup-key": "signature of sign-up key",
            "site-key": "site key",
        ]
        if let kind = secrets[parts.first ?? ""], let id = parts.last { return "\(kind) \(id)" }
        if register.name == Draft.undoName {
            return String(decoding: register.value, as: UTF8.self)
        }
        switch register.setting {
        case .key(let tenant, let name, _, let scopes, _, let isTenantOnly)?:
            let owner: String = tenant == .everybody ? "*" : tenantName(tenant) ?? ""
            return "key \(name) of \(owner): \(scopes.words.joined(separator: ","))"
                + (isTenantOnly ? " (tenant only)" : "")
        case .keyLimits(_, let name, let limits)?:
            let expiry: String = limits.expiresMillis.map(Timestamp.text(millis:)) ?? "never"
            return "expiry \(expiry) and rate limit \(limits.rate?.text ?? "none") of key \(name)"
        case .tenantValue(_, let value)?: return value.kind.setting.auditText(of: value)
        case .recoveryClaim(let claim)?:
            return "request for recovery key " + (RecoveryLock(claim.key)?.id ?? "")
        case .admin(_, _, let name, let role?)?:
            let scopes: String = role.scopes.words.joined(separator: ",")
            return "admin key \(name), role \(role.name): \(scopes)"
        case .admin(_, _, let name, nil)?: return "admin key " + (name.isEmpty ? "first" : name)
        case .deployer(_, let name)?: return "deployer " + name
        case .voters(let set)?: return "voters " + set.slots.map(\.name).joined(separator: ",")
        case .function(let activation)?:
            let serving = activation.digest.map { hexText($0.bytes) } ?? "built-in"
            let trial = activation.trial.map { ", \($0.kind.word) \(hexText($0.digest.bytes))" }
            return "serves " + serving + (trial ?? "")
        case .ban(_, let name)?: return "a version of " + name
        case .functionGrant(let name, let grant)?:
            guard let grant else { return "withdrew the grant of \(name)" }
            let kind: String = grant.credential.kind == .key ? "key" : "secret"
            return "let version \(hexText(grant.digest.bytes)) of \(name) name any tenant, "
                + "with the \(kind) \(grant.credential.name) of \(owner(of: grant))"
        case .stream(_, _, let name, _)?: return "stream " + name
        case .topic(_, _, _, let name)?: return "topic " + name
        case .deletion(let item, _)?:
            let names = catalog.tenant(item.tenant)?.words(of: item.scope)
            let name: [UInt8]? = item.scope.topic == .any ? names?.stream : names?.topic
            return name.map { "\(parts[0]) \(String(decoding: $0, as: UTF8.self))" }
        case .action(_, let words)?: return words
        case .format(let number)?: return "format \(number)"
        case .ledger(let number, let head, _)?: return "seal \(number): \(hexText(head))"
        case .erased(let tenant)?: return "erasure of tenant " + (tenantName(tenant) ?? "")
        case .signers(let roster)?:
            let lists: [String] = [roster.admins, roster.retired].map { keys in
                let names: [String] = keys.map { authors[$0] ?? hexText($0) }
                return names.isEmpty ? "nobody" : names.joined(separator: ", ")
            }
            return "signing: \(lists[0]); retired: \(lists[1])"
        case .recovery(_, let key)?: return "recovery key " + hexText(key)
        case .era(_, let millis)?:
            let moment: String = millis > 0 ? Timestamp.text(millis: millis) : "an unknown moment"
            return "restored from a copy that is whole until " + moment
        default: return nil
        }
    }
}

extension Register {
    /// Only of these is the signature checked: any other may name whom it likes as its author.
    fileprivate var isOfKnownKind: Bool {
        // What throws is of a known kind, with a value that the trail does not keep.
        do { return try Setting(self) != nil } catch { return true }
    }
}

extension AdminService {
    /// Adds an action that changes no setting to the audit log.
    ///
    /// The action does not wait for this write: an eviction must work without a majority.
    func audit(_ words: String, by admin: AdminKey) throws {
        guard !cluster.isCloned else { return }
        let action = Setting.action(id: .random(in: .min ... .max), words: words)
        let registers: [Register] = try signed([(action, final: false)], by: admin.signer)
        store.write(registers, answering: nil)
    }
}
