// The thread that decides what handlers count; the machine is Cluster/State/StateStore.swift.
//
// It waits for questions and never for a disk or a link: the disk has a thread of its own, frames
// leave through the node loop. So a question costs two changes of thread, shared by all of a turn.

import Cluster
import EventLoop
import Foundation
import NodeAPI
import NodeConfig
import NodeShared
import Storage
import Suppression

/// What the thread says to the node loop.
enum StateWord: Sendable {
    /// A frame for a peer, which may be lost.
    case frame(NodeID, [UInt8])
    /// Nothing comes any more.
    case ended
}

/// What the thread begins with.
struct StateStart: Sendable {
    let door: StateDoor
    /// Says who is erased.
    let store: Store
    let directory: String
    let memoryBytes: Int
    let own: NodeID
    let loops: [LoopDoor]
    let node: Mailbox<StateWord>
    let metrics: StateMetrics
    let log: NodeLog

    /// Runs until the door brings `.end`; then `body` is called on the thread.
    func run(then body: @escaping @Sendable () -> Void) {
        let thread = Thread {
            nameThread("state")
            var work = StateWork(self)
            work.run()
            body()
        }
        thread.start()
    }
}

/// The thread's own.
private struct StateWork {
    private let start: StateStart
    private var machine: StateStore
    private var disk: StateDisk?
    private var effects: [StateEffect] = []
    /// Nodes that count ahead, as the log has said.
    private var known: Set<NodeID> = []

    init(_ start: StateStart) {
        self.start = start
        // Each start of the thread is a life: it may have lost what the one before wrote last.
        let life = Epoch(raw: UInt64.random(in: 1 ... .max))
        machine = StateStore(
            own: Origin(node: start.own, epoch: life),
            memoryBytes: start.memoryBytes
        )
        do throws(StorageError) {
            let (disk, records, reaches) = try StateDisk.open(
                start.directory,
                memoryBytes: start.memoryBytes,
                start.store,
                start.door,
                start.log
            )
            self.disk = disk
            machine.load(records, reaches, now: StateWork.now())
        } catch {
            start.log.warning("function state is kept in memory only", error)
        }
    }

    private static func now() -> Instant {
        Instant(bootNanos: Clock.bootNanoseconds(), wallMillis: Clock.wallMilliseconds())
    }

    mutating func run() {
        var orders: [StateOrder] = []
        var nextTick = Clock.bootNanoseconds()
        while true {
            let now = Clock.bootNanoseconds()
            start.door.take(into: &orders, until: nextTick, now: now)
            for order in orders {
                switch order {
                case .take(let loop, let number, let takes):
                    // Whoever has been refused meanwhile must not be counted.
                    guard start.door.isAwaited(loop: loop, number: number) else { continue }
                    step(.asked(UInt64(loop) << 48 | number, takes))
                case .count(let loop, let caller, let person):
                    let millis: UInt64 = Clock.wallMilliseconds()
                    let count: Int = machine.messagesCount(of: person, nowMillis: millis)
                    _ = start.loops[loop].mailbox.post(.capped(caller, messagesCount: count))
                case .event(let event): step(event)
                case .frame(let node, let bytes): heard(node, bytes)
                case .end:
                    step(.closing)
                    disk?.end()
                    return
                }
            }
            if Clock.bootNanoseconds() >= nextTick {
                step(.ticked)
                nextTick = Clock.bootNanoseconds() + Cluster.Limits.stateTickNanos
                publish()
                watchClocks()
            }
        }
    }

    /// Says once of each node that its clock stops the counting here, and once that none does.
    private mutating func watchClocks() {
        let ahead = machine.nodesAhead
        guard ahead != known else { return }
        start.metrics.ahead.set(ahead.count)
        for node in ahead.subtracting(known).sorted() {
            start.log.warning(
                "checks that count are denied: a node's clock is over a minute ahead",
                [
                    "peer.id": hexText(node.raw),
                    "help": "correct the clocks; see Docs/functions/frequency-caps.md",
                ]
            )
        }
        if ahead.isEmpty { start.log.notice("no node's counts are ahead of the clock any more") }
        known = ahead
    }

    private func publish() {
        start.metrics.bytes.set(machine.bytes)
        start.metrics.records.set(machine.count)
        start.metrics.unwritten.set(machine.unwritten)
    }

    private mutating func heard(_ node: NodeID, _ bytes: [UInt8]) {
        do {
            step(.received(node, try StateMessage(decoding: bytes.span)))
        } catch { start.metrics.malformed.add() }
    }

    private mutating func step(_ event: StateEvent) {
        effects.removeAll(keepingCapacity: true)
        machine.step(event, now: StateWork.now(), into: &effects)
        for effect in effects {
            switch effect {
            case .answer(let caller, let verdicts):
                start.metrics.count(verdicts)
                // Whoever has an answer finds it in the figures.
                publish()
                let number = caller & (1 << 48 - 1)
                // Where there is no room the questions count as refused after their deadline.
                _ = start.loops[Int(caller >> 48)].mailbox.post(.counted(number, verdicts))
            case .send(let node, let message):
                _ = start.node.post(.frame(node, message.encoded))
            case .persist(let records, let reaches):
                guard let disk else {
                    machine.step(.persisted(isKept: true), now: StateWork.now(), into: &effects)
                    continue
                }
                disk.write(records, reaches)
            }
        }
    }
}
