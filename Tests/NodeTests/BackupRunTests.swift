// A backup of which nobody takes the next piece: it ends by itself, and the node goes on.

import Cluster
import EventLoop
import Foundation
import Glibc
import Storage
import Suppression
import Testing
import Token

@testable import Backups
@testable import Node
@testable import NodeShared

@Suite struct BackupRunTests {
    /// The next word of the thread; nil when none comes within ten seconds.
    private func next(_ mailbox: Mailbox<NodeMessage>) -> BackupNews? {
        var messages: [NodeMessage] = []
        for _ in 0..<1_000 {
            mailbox.drain(into: &messages)
            if case .backup(_, let news)? = messages.first { return news }
            usleep(10_000)
        }
        return nil
    }

    @Test("one that is given up between two pieces is freed, and the process lives")
    func givenUp() throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
            .path(percentEncoded: false)
        let key = SketchKey(k0: 1, k1: 2)
        let store = try Store.open(directory: directory) { _ in }.store
        store.adopt(key)
        var reader = try store.reader()
        for _ in 0..<1_000 {
            try reader.renew()
            if try reader.writtenDigest() != nil { break }
            usleep(10_000)
        }
        reader.reset()
        let loop = try Loop()
        let mailbox = try Mailbox<NodeMessage>(loop: loop, bound: 8)
        let order = BackupOrder(
            store: store,
            directory: directory,
            testimony: Testimony(era: Era(number: 0), millis: 0, durable: HeldSet()),
            seal: WitnessSeal(key: [UInt8](repeating: 1, count: 16), clusterID: 1),
            parent: nil,
            secret: .random(),
            clusterID: 1,
            history: BackupHistory(beganMillis: 0),
            sketchKey: key,
            lock: RecoveryKey.random().lock,
            wholeMillis: 0,
            place: nil
        )
        var run: BackupRun? = BackupRun(order) { mailbox.post(.backup($0, $1)) }
        weak let left = run
        guard case .piece? = next(mailbox) else {
            Issue.record("no first piece")
            return
        }
        run?.abandon()
        guard case .failed? = next(mailbox) else {
            Issue.record("it does not end")
            return
        }
        run = nil
        for _ in 0..<1_000 where left != nil { usleep(10_000) }
        #expect(left == nil)
        mailbox.close()
        loop.close()
        #expect(store.close(deadlineMillis: 10_000))
        try FileManager.default.removeItem(atPath: directory)
    }
}
