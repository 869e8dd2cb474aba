// The nodes that a command may call, and how it chooses among them.

package import Client
import Wire

/// The addresses of one kind of listener, public or admin, and the key to send to them.
package struct Endpoints: Sendable {
    /// One address for each node.
    package let addresses: [String]
    /// An API key or an admin key.
    package let key: String
    /// The default tenant of admin commands, if the cluster file or the context names one.
    package let tenant: String?

    /// Describes the nodes; it opens no connection.
    package init(addresses: [String], key: String, tenant: String?) {
        self.addresses = addresses
        self.key = key
        self.tenant = tenant
    }
}

extension Endpoints {
    /// The limits for `/readyz`: a stalled node must not hold up a command.
    package static var probing: ClientLimits {
        var limits: ClientLimits = ClientLimits()
        limits.answerMillis = 2_000
        return limits
    }

    /// The nodes in the order in which to ask them; one alone is asked whatever it says of itself.
    package var ordered: [String] {
        guard addresses.count > 1 else { return addresses }
        var unready: [String] = []
        var evicted: [String] = []
        for (number, address) in addresses.enumerated() {
            do throws(ClientError) {
                let client = try QuellClient(address: address, key: "", limits: Endpoints.probing)
                guard let complaint = try client.probe("/readyz") else {
                    return Array(addresses[number...]) + unready + evicted
                }
                let isEvicted: Bool = complaint.code == .evicted
                if isEvicted { evicted.append(address) } else { unready.append(address) }
            } catch { unready.append(address) }
        }
        return unready + evicted
    }

    /// Runs a call on the first node that is ready, else on the first that can be reached.
    package func call<R>(
        limits: ClientLimits = ClientLimits(),
        _ body: (QuellClient) throws(ClientError) -> R
    ) throws(Failure) -> R {
        var last = "no node address is configured"
        var ofCache: Failure?
        var stale: Failure?
        for address in ordered {
            let client: QuellClient
            do throws(ClientError) {
                client = try QuellClient(address: address, key: key, limits: limits)
            } catch { throw Failure(error) }
            do throws(ClientError) { return try body(client) } catch {
                let failure: Failure = Failure(error, from: client)
                switch (error, failure.errorCode) {
                case (.unreachable(let why), _): last = why
                // A cache node, which has done nothing.
                case (_, .cacheNode?): ofCache = failure
                case (_, .staleExport?): stale = failure
                default: throw failure
                }
            }
        }
        if let failure = stale ?? ofCache { throw failure }
        throw Failure(.unreachable, "\(last); is the node running?")
    }
}

extension Endpoints {
    /// Longer than a node takes to start again.
    private static let patience: Duration = .seconds(30)

    /// Runs a call on the first node that can be reached, and waits for one: a node that restarts
    /// costs a list some seconds and not its end.
    ///
    /// The client is kept for the next call; `isWanted` ends the waiting when it turns false.
    package func insist<R>(
        _ client: inout QuellClient?,
        while isWanted: () -> Bool,
        _ call: (QuellClient) throws(ClientError) -> R
    ) throws(Failure) -> R {
        var last = Failure(.unreachable, "no node address is configured")
        var hasSaid = false
        // Where nodes are reached and cannot store, each has waited for a minute already.
        for round in Polling(for: Endpoints.patience, every: .milliseconds(500)) {
            if round.isLate || !isWanted() { break }
            for address in addresses {
                do throws(ClientError) {
                    var limits = ClientLimits()
                    limits.answerMillis = 120_000  // a node that is busy makes a list wait
                    let open: QuellClient
                    if let client {
                        open = client
                    } else {
                        open = try QuellClient(address: address, key: key, limits: limits)
                    }
                    client = open
                    return try call(open)
                } catch {
                    client = nil
                    last = Failure(error)
                    guard last.code == .unreachable else { throw last }
                }
            }
            if !hasSaid { note("waiting: \(last.description)") }
            hasSaid = true
        }
        throw last
    }
}
