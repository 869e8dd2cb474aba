// Registers on the node loop: what comes is judged before anything keeps it, and a change makes a
// catalog that every loop has before anybody hears.
//
//     peer ──► judged(event) ──► Core, log, pages for others     disk ──► NodeParts ──► catalog
//                  └─ refused: an empty register in its place           └─ refused: said in the log

import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression
import Synchronization
import Token

extension NodeLoop {
    /// An event of a link, with nothing in it that can never count.
    func judged(_ event: Event) -> Event {
        guard case .received(let node, let message) = event else { return event }
        return .received(
            from: node,
            message.replacingRegisters { register in
                let fault = signatories.refuses(register, isSigned: register.isWhollySigned)
                if let fault, fault != .retired {
                    refuse(register, fault, from: node)
                    if fault == .second { tellRival(register) }
                } else if let doubt = signatories.doubts(register) {
                    if keyDesk.doubted.count < Limits.doubtedSettingsCount {
                        keyDesk.doubted.append((register, node, Clock.bootNanoseconds()))
                    } else if signatories.creator(signingWith: register.author) == nil,
                        signatories.isNews(register)
                    {
                        // A sign-up key's setting may only lack its tenant, from the same message.
                        refuse(register, doubt, from: node)
                    }
                }
                return fault == nil ? register : .refused
            }
        )
    }

    /// Tells of settings that came before this moment, and still do not count.
    func tellDoubted(before nanos: UInt64) {
        let due = keyDesk.doubted.prefix { $0.nanos <= nanos }
        guard !due.isEmpty else { return }
        keyDesk.doubted.removeFirst(due.count)
        for (register, node, _) in due {
            guard let fault = signatories.doubts(register), signatories.isNews(register) else {
                continue
            }
            refuse(register, fault, from: node)
        }
    }

    private func refuse(_ register: Register, _ fault: RegisterFault, from node: NodeID) {
        metrics.refusedRegisters.add(1)
        guard Int(metrics.refusedRegisters.total).isTold else { return }
        log.warning(
            "a peer sent a setting that is not trusted",
            [
                "peer.id": hexText(node.raw), "register.name": register.printableName,
                "cause": fault.words,
            ]
        )
    }

    /// A change as the disk keeps it: a register apart from those of other signers.
    func filed(_ change: Change) -> Change {
        guard change.register != nil else { return change }
        return change.replacingRegister { signatories.filed($0, hasOthers: peers.seesCluster) }
    }

    /// A register changed: every loop gets the new catalog before the change is acknowledged.
    func adopt(_ register: Register) {
        let (roster, keys) = (signatories.rosterRegister, signatories.recoveryKeys)
        guard signatories.keep(register) else { return }
        isCatalogBehind = true
        guard SettingOwner(register) == .cluster else { return }
        renewCatalog()
        // A restore without this would bring back a key that was retired.
        let isReplaced = !keys.isEmpty && keys != signatories.recoveryKeys
        let isReceiptKey = register.name.starts(with: "receipt-key/".utf8)
        if isReplaced || isReceiptKey || roster != signatories.rosterRegister { backups.revoked() }
    }

    /// On a cache node: replaces the settings in one step, because the cluster has lost some.
    func drop(_ lost: [Register], keeping remaining: [Register]) {
        let count: Int = lost.count {
            !signatories.isObsolete($0) && !signatories.all(named: $0.name).isEmpty
        }
        guard count > 0 else { return }
        log.notice("dropping settings that the upstream nodes lack", ["settings.count": "\(count)"])
        signatories = signatories.replaced(by: remaining) { $0.isWhollySigned }
        renewCatalog()
    }

    /// Registers that a holder shows, on a cache node: judged together, as those of a disk are.
    func adopt(_ shown: [Register]) {
        for (register, fault) in signatories.keep(shown, isSigned: \.isWhollySigned) {
            // Its holder has counted those; here the naming of a signer may be a moment behind.
            guard fault != .stranger, fault != .retired else { continue }
            metrics.refusedRegisters.add(1)
            log.warning(
                "an upstream node sent a setting that is not trusted",
                ["register.name": register.printableName, "cause": fault.words]
            )
        }
        renewCatalog()
    }

    /// The generation of the next write of a name; nil where the disk has one that none can beat.
    ///
    /// What the start found and did not believe is still in the table, and would win there.
    func nextGeneration(of name: [UInt8]) -> UInt64? {
        let known = catalog.registers[name]
        // Once the recovery key has said who signs, nothing is written under its plain name.
        let isPlain = signatories.rosterRegister == nil
        let found = isPlain ? storedRegisters[name] : nil
        if let found, found.final, known?.final != true { return nil }
        return SettingOrder().generation(
            of: name,
            after: max(known?.generation ?? 0, found?.generation ?? 0),
            in: catalog.eras,
            nowMillis: now().wallMillis
        )
    }
}

extension Effect {
    /// Whether this shows a replicated setting.
    var showsRegister: Bool {
        if case .show(_, let change) = self { change.register != nil } else { false }
    }
}
