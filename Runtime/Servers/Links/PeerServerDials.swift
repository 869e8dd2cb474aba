// How a peer server dials: one attempt a target at a time, none while the target is linked.
//
//     name ──► look-up ──► address, address, ... ──► the first that takes the connection
//
// A name is looked up anew each time, since it may have moved. After a failure the next of its
// addresses is the first: one that swallows everything must not hide the others.

internal import EventLoop
internal import Suppression

extension PeerServer {
    /// Dials a target, unless it is linked another way.
    func begin(_ index: Int) {
        let target = targets[index]
        let isNamed = !isNumericHost(target.host)
        // Our own name may stand in a list that is the same on all nodes.
        guard !target.isOurs, !isNamed || target.address != identity.address,
            !isSatisfied(target), byID.count < options.links
        else { return }
        let dial = PeerDial(self, target, deadline: after(options.handshakeMilliseconds))
        counters.dialed += 1
        targets[index].dial = dial
        guard isNamed else {
            dial.hosts = [target.host]
            return connect(dial)
        }
        do {
            dial.lookup = try Lookup(on: loop, host: target.host) { [self] found in
                looked(dial, found, turn: target.failures)
            }
        } catch { failed(dial, .failed(code: error.code)) }
    }

    private func looked(_ dial: PeerDial, _ found: Result<[String], LoopError>, turn: Int) {
        dial.lookup = nil
        switch found {
        case .success(let hosts):
            let first = turn % hosts.count
            dial.hosts = Array(hosts[first...] + hosts[..<first])
            dial.deadline = after(options.handshakeMilliseconds)
            connect(dial)
        case .failure: failed(dial, .nameUnknown)
        }
    }

    /// Dials the next address, or gives up.
    private func connect(_ dial: PeerDial) {
        var end = PeerEnd.closedHere
        while !dial.hosts.isEmpty {
            let host = dial.hosts.removeFirst()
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
    private func isSatisfied(_ target: PeerTarget) -> Bool {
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
        byID[link.id] = link
    }

    func failed(_ dial: PeerDial, _ why: PeerEnd) {
        guard let index = targets.firstIndex(where: { $0.dial === dial }) else { return }
        if why != .closedHere, !dial.hosts.isEmpty { return connect(dial) }
        targets[index].ended(now: now, lived: 0, random: jitter.next())
        note(failure: dial.address, why == .closedHere ? .handshakeTime : why)
    }

    func nextID() -> PeerLinkID {
        lastID += 1
        return PeerLinkID(raw: lastID)
    }
}
