// How a peer server looks up host names, and keeps their addresses for a DNS outage.
//
// Every dial begins with a lookup. Names are also looked up in the background, so that an outage
// is noticed before a connection drops, and so that a peer that has always dialed this node, or a
// cache node's spare upstream node, has a last good address too.

internal import EventLoop
internal import Suppression

extension PeerServer {
    /// The names of dialed addresses that do not resolve.
    public var unresolvedNames: [UnresolvedName] {
        targets.compactMap { (target: PeerTarget) -> UnresolvedName? in
            guard let name: PeerName = target.name else { return nil }
            let isUnanswered: Bool =
                name.failure == .noAnswer
                || name.hasWaited(milliseconds: Limits.lookupOverdueMilliseconds, now: now)
            guard isUnanswered || name.failure != nil else { return nil }
            let isConnected: Bool = isSatisfied(target)
            // A peer behind NAT may advertise a name that has never existed here.
            guard isUnanswered || !isConnected || !name.addresses.isEmpty else { return nil }
            return UnresolvedName(
                address: addressText(target.host, target.port),
                isUnanswered: isUnanswered,
                isConnected: isConnected
            )
        }
    }

    /// Keeps the names among these addresses resolved, in place of those of the previous call.
    public func keepResolved(_ addresses: [(host: String, port: Int)]) {
        spareNames = addresses.compactMap { name(host: $0.host, port: $0.port) }
    }

    /// What is remembered about an address; nil if its host is no name.
    func name(host: String, port: Int) -> PeerName? {
        guard isHostName(host), !isNumericHost(host) else { return nil }
        let address: [UInt8] = PeerTarget.address(host, port)
        if let known: PeerName = names[address] { return known }
        if names.count >= Limits.peerNamesCount {
            let used: [PeerName] = spareNames + targets.compactMap(\.name)
            names = names.filter { entry in
                entry.value.lookup != nil || used.contains { $0 === entry.value }
            }
        }
        let name: PeerName = PeerName(host: host)
        names[address] = name
        return name
    }

    /// Remembers where a peer that advertises a name has connected from.
    func noteInbound(_ link: PeerLink, of peer: PeerIdentity) {
        guard let advertised = HostAndPort(peer.address),
            let source = HostAndPort(link.stream.peer)
        else { return }
        name(host: advertised.host, port: advertised.port)?.inbound = source.host
    }

    /// Starts the background lookups that are due.
    func refreshNames() {
        guard !isEnding, !names.isEmpty else { return }
        func refresh(_ name: PeerName, every period: UInt64) {
            if name.askedAt.map({ now >= $0 + period }) ?? true { lookUp(name) }
        }
        let (period, retry) = (Limits.lookupPeriodMilliseconds, Limits.peerRedialMostMilliseconds)
        for target in targets {
            guard let name: PeerName = target.name, target.address != identity.address
            else { continue }
            refresh(name, every: name.failure == nil ? period : retry)
        }
        for name in spareNames { refresh(name, every: period) }
    }

    /// Starts a lookup, unless one is in progress.
    func lookUp(_ name: PeerName) {
        guard name.lookup == nil else { return }
        name.askedAt = now
        do throws(LoopError) {
            name.lookup = try BlockingCall(
                on: loop,
                threadName: "lookup",
                work: { [host = name.host] in lookUpAddresses(of: host) },
                done: { [self] in finishLookup(of: name, $0) }
            )
        } catch { name.failure = .noAnswer }
    }

    private func finishLookup(of name: PeerName, _ result: Result<[String], LookupFailure>) {
        name.lookup = nil
        let index: Int? = targets.firstIndex { $0.name === name }
        switch result {
        case .success(let hosts):
            (name.addresses, name.failure) = (hosts, nil)
            if let index { resolved(index, to: hosts) }
        case .failure(let failure):
            name.failure = failure
            if let index { fallBackIfDue(index) }
        }
    }
}
