// How a peer server dials: one attempt a target at a time, none while the target is linked.
//
//     name ──► look-up ──► address, address, ... ──► the first that takes the connection
//
// A name is looked up anew each time, since it may have moved. After a failure the next of its
// addresses is the first: one that swallows everything must not hide the others.
//
// If the lookup fails or is slow, the server dials the name's last good addresses. Kubernetes may
// have given such an address to another pod, so only the name's own node is accepted there.

internal import EventLoop
internal import Suppression

extension PeerServer {
    /// Dials a target, unless it is linked another way.
    func begin(_ index: Int) {
        let target = targets[index]
        let found: [String]? = targets[index].resolved.take()
        // Our own name may stand in a list that is the same on all nodes.
        guard !target.isOurs, target.name == nil || target.address != identity.address,
            !isSatisfied(target), byID.count < options.links
        else { return }
        let dial = PeerDial(self, target)
        counters.dialed += 1
        targets[index].dial = dial
        targets[index].isFallback = false
        guard let name: PeerName = target.name else { return connect(dial, to: [target.host]) }
        if let found { return connect(dial, to: found.rotated(by: target.failures)) }
        lookUp(name)
        fallBackIfDue(index)
    }

    /// Gives a dial the last good addresses, if its lookup has failed or is slow.
    func fallBackIfDue(_ index: Int) {
        guard let dial = targets[index].dial, dial.host == nil, let name = targets[index].name,
            name.failure != nil
                || name.hasWaited(milliseconds: Limits.lookupPatienceMilliseconds, now: now)
        else { return }
        let hosts: [String] = name.nextFallbacks()
        if !hosts.isEmpty {
            targets[index].isFallback = true
            connect(dial, to: hosts)
        } else if name.lookup == nil {
            failed(dial, .nameUnknown)
        }
    }

    /// Uses the result of a lookup, however late it is.
    func resolved(_ index: Int, to hosts: [String]) {
        let target: PeerTarget = targets[index]
        guard !isSatisfied(target) else { return }
        if let dial: PeerDial = target.dial, dial.host == nil {
            return connect(dial, to: hosts.rotated(by: target.failures))
        }
        targets[index].resolved = hosts
        guard target.isFallback, let dial: PeerDial = targets[index].dial.take() else { return }
        dial.close()
        begin(index)
    }

    /// Whether this node may answer a dial; at a last good address, only the name's own node may.
    func expects(_ peer: PeerIdentity, on link: PeerLinkID) -> Bool {
        guard let target = targets.first(where: { $0.link == link }), target.isFallback
        else { return true }
        return target.name?.belongs(to: peer.node) == true || peer.address == target.address
    }

    private func connect(_ dial: PeerDial, to hosts: [String]) {
        dial.hosts = hosts
        dial.deadline = after(options.handshakeMilliseconds)
        connect(dial)
    }

    /// Dials the next address, or gives up.
    private func connect(_ dial: PeerDial) {
        var end = PeerEnd.closedHere
        while !dial.hosts.isEmpty {
            let host = dial.hosts.removeFirst()
            dial.host = host
            do {
                return dial.stream = try Stream.connect(
                    on: loop,
                    host: host,
                    port: dial.port,
                    owner: dial
                )
            } catch { end = .failed(code: error.code) }
        }
        failed(dial, end)
    }

    /// The life that answered here last is linked, or somebody linked says to be at this address.
    func isSatisfied(_ target: PeerTarget) -> Bool {
        if let peer = target.peer, pairs.isLinked(peer) { return true }
        return byID.values.contains { $0.isLinked && $0.peer?.address == target.address }
    }

    func connected(_ dial: PeerDial, _ stream: Stream) {
        guard let index = targets.firstIndex(where: { $0.dial === dial }) else {
            return stream.close()
        }
        counters.open += 1
        let link = PeerLink(
            self,
            nextID(),
            stream,
            dialed: dial.address,
            secret: keys.dialing(attempt: targets[index].firstKey + targets[index].failures)
        )
        dial.stream = nil
        targets[index].dial = nil
        targets[index].link = link.id
        targets[index].linkHost = dial.host
        byID[link.id] = link
    }

    func failed(_ dial: PeerDial, _ why: PeerEnd) {
        guard let index = targets.firstIndex(where: { $0.dial === dial }) else { return }
        if why != .closedHere, !dial.hosts.isEmpty { return connect(dial) }
        targets[index].ended(now: now, lived: 0, random: jitter.next())
        // A refusal at an old address says nothing about the node, which may have moved.
        if targets[index].isFallback { return note(failure: dial.address, .nameUnknown) }
        note(failure: dial.address, why == .closedHere ? .handshakeTime : why)
    }

    func nextID() -> PeerLinkID {
        lastID += 1
        return PeerLinkID(raw: lastID)
    }
}
