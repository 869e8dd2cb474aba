// Registers on the node loop: what comes is judged before anything keeps it, and a change makes a
// catalog that every loop has before anybody hears.
//
//     peer ──► judged(event) ──► Core, log, pages for others     disk ──► NodeParts ──► catalog
//                  └─ refused: an empty register in its place           └─ refused: said in the log

import Cluster
import EventLoop
import Storage
import Suppression
import Synchronization
import Token

extension NodeLoop {
    /// An event of a link, with nothing in it that nobody entitled has signed.
    func judged(_ event: Event) -> Event {
        guard case .received(let node, let message) = event else { return event }
        var signatories = catalog.signatories
        return .received(
            from: node,
            message.replacingRegisters { register in
                let isSigned = register.isWhollySigned
                guard let fault = signatories.refuses(register, isSigned: isSigned) else {
                    return register
                }
                refuse(register, fault, from: node)
                return .refused
            }
        )
    }

    private func refuse(_ register: Register, _ fault: RegisterFault, from node: NodeID) {
        metrics.refusedRegisters.add(1)
        guard Int(metrics.refusedRegisters.total).isTold else { return }
        log.warning(
            "a peer sent a setting that is not believed",
            [
                "peer.id": hexText(node.raw), "register.name": register.printableName,
                "cause": fault.words,
            ]
        )
    }

    /// A register changed: every loop gets the new catalog before the change is acknowledged.
    func adopt(_ register: Register) {
        // Own writes teach it as well: a founder's first ones come from nobody else.
        var signatories = catalog.signatories
        guard register != .refused, signatories.refuses(register, isSigned: true) == nil,
            catalog.registers[register.name].map({ register.wins(over: $0) }) ?? true
        else { return }
        var registers = catalog.registers
        registers[register.name] = register
        if catalog.signatories.founder == nil, signatories.founder != nil {
            // Until now nobody was known who signs, and whoever was joined was believed.
            let believed = signatories.sort(Array(registers.values)) { $0.isWhollySigned }
                .believed
            registers = Dictionary(uniqueKeysWithValues: believed.map { ($0.name, $0) })
        }
        adopt(registers, signatories)
    }

    /// Registers that a holder shows, on a cache node: judged together, as those of a disk are.
    func adopt(_ shown: [Register]) {
        var registers = catalog.registers
        for register in shown where registers[register.name].map(register.wins) ?? true {
            registers[register.name] = register
        }
        var signatories = Signatories()
        let known = catalog.registers
        let sorted = signatories.sort(Array(registers.values)) {
            known[$0.name] == $0 || $0.isWhollySigned
        }
        for (register, fault) in sorted.refused {
            metrics.refusedRegisters.add(1)
            log.warning(
                "a holder's setting is not believed",
                ["register.name": register.printableName, "cause": fault.words]
            )
        }
        let believed = sorted.believed.map { ($0.name, $0) }
        adopt(Dictionary(uniqueKeysWithValues: believed), signatories)
    }

    private func adopt(_ registers: [[UInt8]: Register], _ signatories: Signatories) {
        catalog = Catalog(
            registers: registers,
            signatories: signatories,
            clusterKey: clusterKey
        )
        deploys.catalog = catalog
        // Before any loop or caller hears of the era.
        life.learn(catalog.eras)
        if isClosed, lease.asOfNanos != nil { show(.void) }
        if let key = catalog.sketchKey { store.adopt(key) }
        peers.belongs(to: catalog.clusterID, format: catalog.format)
        if let voters = catalog.voters, voters.generation > core.votersInForce.generation {
            nextVoters = voters
        }
        for index in doors.indices { postCatalog(to: index) }
    }

    /// The generation of the next write of a name; nil where the disk has one that none can beat.
    ///
    /// What the start found and did not believe is still in the table, and would win there.
    func nextGeneration(of name: [UInt8]) -> UInt64? {
        let known = catalog.registers[name]
        let found = identity.registers.first { $0.name == name }
        if let found, found.final, known?.final != true { return nil }
        let isOfVoters = name.starts(with: Array("function/".utf8))  // they may write it as well
        let base = isOfVoters ? 0 : catalog.eras.base
        let next = max(known?.generation ?? 0, found?.generation ?? 0, base) + 1
        return next < Suppression.Limits.generationsEnd ? next : nil
    }

    /// A loop that cannot take the catalog must not allow anything under the old one.
    func postCatalog(to index: Int) {
        if doors[index].mailbox.post(.catalog(catalog)) {
            if catalogOwed.remove(index) != nil {
                doors[index].missedThrough.store(lastPersisted, ordering: .releasing)
            }
        } else {
            catalogOwed.insert(index)
            doors[index].missedThrough.store(.max, ordering: .releasing)
        }
    }
}

extension Register {
    /// The name for the log, whatever bytes somebody gave it.
    var printableName: String {
        let bytes = name.prefix(96).map { (0x21...0x7E).contains($0) ? $0 : UInt8(ascii: "?") }
        return String(decoding: bytes, as: UTF8.self)
    }
}
