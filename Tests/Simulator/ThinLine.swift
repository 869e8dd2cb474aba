// A line of limited bandwidth between one node, the site, and all others.
//
// Each connection is a queue in each direction, as with TCP: frames keep their order, a large one
// delays those behind it, and the busy connections share the line equally. A lost packet stalls its
// connection for a round trip. Pings wait in the same queues, and give each node its `Lines`.
//
// Only the worlds of LineTests have such a line, so other seeds keep their behavior.

import Suppression

@testable import Cluster

/// The line of one site, and what is on it.
final class ThinLine: CustomStringConvertible {
    fileprivate enum Frame {
        case message(Message)
        case ping(sentNanos: UInt64)
        case pong(sentNanos: UInt64)
    }

    /// One direction of one connection.
    fileprivate final class Stream {
        let from: Int
        let to: Int
        let link: Int
        var queue: [(frame: Frame, bytesLeft: Int)] = []
        /// Bytes in flight, with the frame that they complete.
        var flying: [(arrivalNanos: UInt64, frame: Frame?)] = []
        var stalledUntil: UInt64 = 0
        var nextPingNanos: UInt64
        /// What the sending node has measured.
        var heardNanos: UInt64
        var answeredPingNanos: UInt64
        var roundTripNanos: UInt64?

        init(from: Int, to: Int, link: Int, now: UInt64) {
            (self.from, self.to, self.link) = (from, to, link)
            (nextPingNanos, heardNanos, answeredPingNanos) = (now, now, now)
        }
    }

    /// How often the line moves bytes.
    fileprivate static let stepNanos: UInt64 = 20 * millisecond
    /// What encryption, TCP and IP add to a frame.
    fileprivate static let frameBytes: Int = 72
    fileprivate static let packetBytes: Int = 1_400

    let site: Int
    let bytesPerSecond: Int
    let roundTripMillis: UInt64
    let lossThousandths: Int
    /// Between two resets of all connections; nil for none.
    let resetMillis: UInt64?
    /// Bytes of the pages that were sent.
    fileprivate(set) var pageBytes: Int = 0
    fileprivate var streams: [Stream] = []
    fileprivate var resetNanos: UInt64?
    fileprivate var dice: Dice

    init(site: Int, seed: UInt64, resets: Bool) {
        var dice: Dice = Dice(seed: seed ^ 0x6c69_6e65)
        self.site = site
        bytesPerSecond = dice.one(of: [256, 512, 700]) * 125
        roundTripMillis = dice.one(of: [80, 300, 600, 1_600])
        lossThousandths = dice.one(of: [0, 0, 20])
        // A real connection spends its first three round trips on handshakes.
        let shortestMillis: UInt64 = roundTripMillis > 1_000 ? 20_000 : 6_000
        resetMillis = resets ? dice.one(of: [shortestMillis, 20_000]) : nil
        self.dice = dice
    }

    var description: String {
        "\(bytesPerSecond / 125) kbit/s, \(roundTripMillis) ms, loss \(lossThousandths)/1000, "
            + "reset every \(resetMillis ?? 0) ms"
    }

    /// Moves one step's bytes of these streams onto the line, in equal shares.
    fileprivate func transmit(_ streams: [Stream], now: UInt64) {
        var budget: Int = bytesPerSecond * Int(Self.stepNanos / millisecond) / 1_000
        while budget > 0 {
            let busy: [Stream] = streams.filter { !$0.queue.isEmpty && now >= $0.stalledUntil }
            guard !busy.isEmpty else { return }
            let share: Int = max(1, budget / busy.count)
            for stream in busy {
                let bytes: Int = min(share, stream.queue[0].bytesLeft)
                budget -= bytes
                stream.queue[0].bytesLeft -= bytes
                let isWhole: Bool = stream.queue[0].bytesLeft == 0
                let frame: Frame? = isWhole ? stream.queue.removeFirst().frame : nil
                stream.flying.append((now + roundTripMillis * millisecond / 2, frame))
                if dice.below(1_000 * Self.packetBytes) < bytes * lossThousandths {
                    stream.stalledUntil = now + roundTripMillis * millisecond
                }
            }
        }
    }
}

extension World {
    /// Puts a node behind a line.
    func install(_ line: ThinLine) {
        self.line = line
        line.resetNanos = line.resetMillis.map { now + $0 * millisecond }
        timeline.at(now, .carry)
    }

    /// Queues a message if its way leads over the line, and returns whether it does.
    func sendOverLine(_ message: Message, from: Int, to: Int) -> Bool {
        guard let line, from == line.site || to == line.site else { return false }
        let bytes: Int = bytesCount(of: message)
        if case .page = message { line.pageBytes += bytes }
        stream(from: from, to: to)?.queue.append((.message(message), bytes + ThinLine.frameBytes))
        return true
    }

    /// One step of the line.
    func carry() {
        guard let line else { return }
        timeline.at(now + ThinLine.stepNanos, .carry)
        let others: [Int] = shells.indices.filter { $0 != line.site }
        if let due: UInt64 = line.resetNanos, now >= due {
            line.resetNanos = line.resetMillis.map { now + $0 * millisecond }
            for other in others { reset(line.site, other) }
        }
        let down: [ThinLine.Stream] = others.compactMap { stream(from: $0, to: line.site) }
        let up: [ThinLine.Stream] = others.compactMap { stream(from: line.site, to: $0) }
        for stream in down + up {
            if now >= stream.nextPingNanos {
                stream.nextPingNanos = now + 1_000 * millisecond
                queue(.ping(sentNanos: now), on: stream)
            }
            while let first = stream.flying.first, first.arrivalNanos <= now {
                arrive(stream.flying.removeFirst().frame, over: stream)
            }
        }
        line.transmit(down, now: now)
        line.transmit(up, now: now)
    }

    /// What a node's pings have measured.
    func lines(of shell: Shell) -> Lines {
        var lines: Lines = Lines()
        guard let line else { return lines }
        for (other, link) in shell.links.enumerated() {
            guard let node: NodeID = link?.node else { continue }
            if shell.index == line.site || other == line.site,
                let stream: ThinLine.Stream = stream(from: shell.index, to: other)
            {
                let lag: UInt64 = stream.heardNanos - stream.answeredPingNanos
                lines.measured(node, lagNanos: lag, roundTripNanos: stream.roundTripNanos)
            } else {
                lines.measured(node, lagNanos: 0, roundTripNanos: swarm.delayMicros * 1_000)
            }
        }
        return lines
    }

    /// The stream of the sender's present connection; that of an earlier one is lost.
    private func stream(from: Int, to: Int) -> ThinLine.Stream? {
        guard let line, let link: Int = shells[from].links[to]?.number else { return nil }
        line.streams.removeAll { $0.from == from && $0.to == to && $0.link != link }
        if let known = line.streams.first(where: { $0.from == from && $0.to == to }) {
            return known
        }
        line.streams.append(ThinLine.Stream(from: from, to: to, link: link, now: now))
        return line.streams.last
    }

    private func queue(_ control: ThinLine.Frame, on stream: ThinLine.Stream) {
        guard now >= shells[stream.from].pausedUntil, !cuts[stream.from][stream.to] else { return }
        stream.queue.append((control, ThinLine.frameBytes))
    }

    private func arrive(_ frame: ThinLine.Frame?, over stream: ThinLine.Stream) {
        guard let back: ThinLine.Stream = self.stream(from: stream.to, to: stream.from),
            back.link == stream.link
        else { return }
        back.heardNanos = now
        switch frame {
        case .message(let message):
            timeline.at(now, .deliver(to: stream.to, from: stream.from, link: stream.link, message))
        case .ping(let sentNanos): queue(.pong(sentNanos: sentNanos), on: back)
        case .pong(let sentNanos):
            back.answeredPingNanos = sentNanos
            back.roundTripNanos = min(back.roundTripNanos ?? .max, now - sentNanos)
        case nil: break
        }
    }
}
