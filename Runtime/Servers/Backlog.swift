// The connections whose requests must wait, in one queue for each tenant and size of request.
//
// The queues take turns, so a tenant with 24 connections gets as much time as a tenant with one.

/// Which queue a connection's next request belongs to.
struct Lane: Equatable {
    /// The sender, by the service's number for it; 0 where the service knows none.
    let owner: UInt64
    let isBatch: Bool
}

/// Queues in the order of their next turns; none is empty.
struct Backlog<Item> {
    private var queues: [(lane: Lane, items: ArraySlice<Item>)] = []

    var isEmpty: Bool { queues.isEmpty }

    func contains(_ lane: Lane) -> Bool { queues.contains { $0.lane == lane } }

    mutating func append(_ item: Item, to lane: Lane) {
        guard let at = queues.firstIndex(where: { $0.lane == lane }) else {
            return queues.append((lane, [item]))
        }
        queues[at].items.append(item)
    }

    /// Removes the first item of the queue whose turn it is.
    mutating func next() -> (lane: Lane, item: Item)? {
        guard !queues.isEmpty else { return nil }
        let next: (lane: Lane, item: Item) = (queues[0].lane, queues[0].items.removeFirst())
        if queues[0].items.isEmpty { queues.removeFirst() }
        return next
    }

    /// Moves a queue that has used up a time slice behind all others.
    mutating func endTurn(of lane: Lane) {
        if queues.first?.lane == lane { queues.append(queues.removeFirst()) }
    }
}
