// Which writes of a worker thread may be in flight.

import Cluster
import NodeShared
import Suppression
import Testing

@testable import Servers

private func claim(_ tenant: UInt64, _ kind: WriteLane.Kind) -> WriteClaim {
    WriteClaim(lane: WriteLane(tenant: TenantID(raw: tenant), kind: kind), count: 1)
}

private func at(seconds: UInt64) -> RunningTime { RunningTime(nanos: seconds * 1_000_000_000) }

extension WritePlaces<Int> {
    /// Offers writes with the numbers from 0, and returns how many went at once.
    fileprivate mutating func offer(_ count: Int, _ claim: WriteClaim) -> Int {
        (0..<count).count { number in
            if take(claim) { return true }
            wait(number, for: claim, now: at(seconds: 0))
            return false
        }
    }
}

@Suite struct WritePlacesTests {
    @Test("a tenant's batches leave places for others, on however many threads")
    func shares() {
        let taken = TakenPlaces()
        var threads = (0..<8).map { _ in WritePlaces<Int>(taken, isCache: false) }
        let sent = threads.indices.map { threads[$0].offer(10_000, claim(1, .batch)) }
        #expect(sent[0] == 512 && sent.reduce(0, +) < 3_072)
        #expect(threads[0].offer(1, claim(1, .single)) == 1)
        #expect(threads[0].offer(1, claim(2, .batch)) == 1)
        #expect(threads[0].offer(10_000, claim(1, .optOut)) == 2_048)
        #expect(threads[0].offer(10_000, claim(2, .optOut)) == 1_024)
    }

    @Test("waiting writes go in order, and a second tenant reaches an equal share")
    func converges() {
        var places = WritePlaces<Int>(TakenPlaces(), isCache: true)
        var flying = [places.offer(9_000, claim(1, .batch)), places.offer(9_000, claim(2, .batch))]
        #expect(flying == [512, 256])
        var order: [Int] = []
        for turn in 0..<2_000 {
            places.release(claim(UInt64(turn % 2 + 1), .batch))
            flying[turn % 2] -= 1
            for (write, claim, _) in places.admit(now: at(seconds: 1)) {
                flying[Int(claim.lane.tenant.raw) - 1] += 1
                if claim.lane.tenant.raw == 1 { order.append(write) }
            }
        }
        #expect(flying.allSatisfy { (340...342).contains($0) })
        #expect(order == Array(512..<512 + order.count))
    }

    @Test("batches get more places while answers stay quick, and fewer once they queue")
    func window() {
        var places = WritePlaces<Int>(TakenPlaces(), isCache: false)
        var flying = places.offer(20_000, claim(1, .batch))
        for (millis, expected) in [(400, 1_536), (700, 256), (450, 1_536)] as [(UInt64, Int)] {
            for _ in 0..<3_000 {
                places.release(claim(1, .batch), afterNanos: millis * 1_000_000)
                flying += places.admit(now: at(seconds: 1)).count - 1
            }
            #expect(flying == expected)
        }
    }

    @Test("the batch whose turn it is goes on however long it takes")
    func longBatch() {
        var places = WritePlaces<Int>(TakenPlaces(), isCache: true)
        for (slot, count) in [(1, 600), (2, 3)] as [(UInt32, Int)] {
            let request = Exchange(slot: slot, generation: 1, request: 1)
            _ = places.offer(
                count,
                WriteClaim(lane: claim(1, .batch).lane, count: 1, request: request)
            )
        }
        #expect(places.removeOverdue(now: at(seconds: 60)) == [0, 1, 2] && places.hasWaiting)
    }

    @Test("removed writes take no places, and leave those of other tenants waiting")
    func removal() {
        var places = WritePlaces<Int>(TakenPlaces(), isCache: false)
        places.pausesBatches = true
        for tenant in 1...3 as ClosedRange<UInt64> { _ = places.offer(3, claim(tenant, .batch)) }
        places.remove(of: TenantID(raw: 1)) { _ in true }
        places.remove(of: TenantID(raw: 2)) { $0 < 2 }
        places.pausesBatches = false
        #expect(places.admit(now: at(seconds: 1)).map(\.write).sorted() == [0, 1, 2, 2])
        #expect(!places.hasWaiting)
    }

    @Test("a batch waits longest before it is refused, and a recipient's opt-out never is")
    func overdue() {
        var places = WritePlaces<Int>(TakenPlaces(), isCache: false)
        places.pausesBatches = true
        #expect(places.offer(3, claim(1, .batch)) == 0)
        #expect(places.offer(1_537, claim(1, .single)) == 1_536)
        #expect(places.offer(2_049, claim(1, .optOut)) == 2_048)
        #expect(places.removeOverdue(now: at(seconds: 3)) == [1_536])
        #expect(places.removeOverdue(now: at(seconds: 9)) == [0, 1, 2])
        #expect(places.admit(now: at(seconds: 9)).map(\.write) == [2_048])
        #expect(!places.hasWaiting)
    }
}
