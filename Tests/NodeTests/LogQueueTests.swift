// A destination that does not read costs lines, and never blocks the thread that logs.

import Foundation
import Testing

@testable import NodeConfig

@Suite struct LogQueueTests {
    @Test("every line is either written, whole and in order, or counted as dropped")
    func stalledPipe() throws {
        let pipe = Pipe()
        let path = "/proc/self/fd/\(pipe.fileHandleForWriting.fileDescriptor)"
        let queue = LogQueue(
            threadName: "test-log",
            to: try LogOutput.open(.file(path)),
            capacityBytes: 1_000,
            batchSeconds: 0
        )
        // Far more than the pipe, the batch that is being written and the buffer hold together.
        let lines = (0..<5_000).map { "\($0) " + String(repeating: "x", count: 500) }
        for line in lines { queue.append(Array((line + "\n").utf8)) }
        #expect(queue.droppedCount > 0)
        var bytes = Data()
        while bytes.count(where: { $0 == 0x0A }) < lines.count - queue.droppedCount {
            bytes += pipe.fileHandleForReading.availableData
        }
        queue.waitUntilEmpty()
        let written = String(decoding: bytes, as: UTF8.self).split(separator: "\n").map(String.init)
        #expect(written == lines.filter(Set(written).contains))
        #expect(written.count + queue.droppedCount == lines.count)
    }
}
