// MULTI and EXEC around a pipeline, as redis-py, phpredis and predis send it by default.

import EventLoop
import Testing
import Wire

@testable import Servers

private let multi = array("MULTI")
private let exec = array("EXEC")
private let queued = "+QUEUED\r\n"

@Suite struct RESPTransactionTests {
    @Test("EXEC answers in order what was queued, and what follows it in the same read")
    func order() throws {
        let rig = try RESPRig()
        let got = try rig.answer(
            auth + multi + array("SISMEMBER", "m:n", "s") + array("SADD", "m:n", "a", "b")
                + "PING\r\n" + array("SMISMEMBER", "m:n", "s", "a") + exec + array("GET", "s")
                + multi + exec + quit
        )
        #expect(
            got == "+OK\r\n+OK\r\n" + queued + queued + queued + queued
                + "*4\r\n:1\r\n:2\r\n+PONG\r\n*2\r\n:1\r\n:0\r\n$-1\r\n+OK\r\n*0\r\n+OK\r\n"
        )
        rig.close()
    }

    @Test("a thousand commands are served in runs, whatever the packets")
    func many() throws {
        let rig = try RESPRig()
        let one = array("SISMEMBER", "m:n", "s")
        let client = try rig.client(auth + multi)
        rig.until { client.got == "+OK\r\n+OK\r\n" }
        for _ in 0..<10 {
            client.send(String(repeating: one, count: 100), on: rig.clients[0])
            rig.until { rig.server.counters.commands % 100 == 2 }
        }
        client.send(exec + quit, on: rig.clients[0])
        rig.until { client.hasFinished }
        #expect(
            client.got == "+OK\r\n+OK\r\n" + String(repeating: queued, count: 1_000)
                + "*1000\r\n" + String(repeating: ":1\r\n", count: 1_000) + "+OK\r\n"
        )
        #expect(rig.sets.batches.max() == 64 && rig.sets.batches.count < 60)
        rig.close()
    }

    @Test("writes inside are promised as ever, and what is behind them waits")
    func later() throws {
        let rig = try RESPRig()
        let client = try rig.client(
            auth + multi + array("SADD", "later:n", "a") + array("GET", "a") + exec
        )
        rig.until { rig.sets.waiting.count == 1 }
        rig.until { client.got.hasSuffix("*2\r\n") }
        rig.server.complete(rig.sets.waiting[0].0) { $0.integer(1) }
        rig.until { client.got.hasSuffix("*2\r\n:1\r\n$1\r\n1\r\n") }
        rig.close()
    }

    static let broken = [
        ("FLUSHALL", "-REFUSED unknown command 'FLUSHALL'"),
        ("SISMEMBER m:n", "-REFUSED wrong number of arguments for 'sismember' command"),
        ("AUTH acme key", "-REFUSED authenticate before MULTI"),
        ("MULTI", "-REFUSED MULTI calls can not be nested"),
    ]

    @Test("after a command that cannot be served EXEC aborts; nothing is done", arguments: broken)
    func aborted(command: String, reply: String) throws {
        let rig = try RESPRig()
        let add = array("SADD", "m:n", "a")
        let got = try rig.answer(auth + multi + add + "\(command)\r\n" + add + exec + exec + quit)
        #expect(
            got == "+OK\r\n+OK\r\n\(queued)\(reply)\r\n\(queued)"
                + "-EXECABORT Transaction discarded because of previous errors.\r\n"
                + "-REFUSED EXEC without MULTI\r\n+OK\r\n"
        )
        #expect(rig.sets.batches.isEmpty)
        rig.close()
    }

    @Test("DISCARD and RESET forget; UNWATCH has nothing to undo; a stranger begins none")
    func forgotten() throws {
        let rig = try RESPRig()
        let add = array("SADD", "m:n", "a")
        let got = try rig.answer(
            multi + auth + "UNWATCH\r\n" + multi + add + "DISCARD\r\nDISCARD\r\n" + multi + add
                + "RESET\r\n" + auth + exec + quit
        )
        #expect(
            got == "-NOAUTH Authentication required.\r\n+OK\r\n+OK\r\n+OK\r\n\(queued)+OK\r\n"
                + "-REFUSED DISCARD without MULTI\r\n+OK\r\n\(queued)+RESET\r\n+OK\r\n"
                + "-REFUSED EXEC without MULTI\r\n+OK\r\n"
        )
        #expect(rig.sets.batches.isEmpty)
        rig.close()
    }

    @Test("4 MiB of commands are the most, and they count against what all may keep")
    func bounds() throws {
        let rig = try RESPRig()
        let word = String(repeating: "a", count: 4_000)
        let one = array("ECHO", word)
        let count = 4 << 20 / one.utf8.count
        let most = String(repeating: one, count: count)
        let client = try rig.client(auth + multi + most + one + exec + quit)
        rig.until { client.hasFinished }
        #expect(client.got.contains("-REFUSED a transaction takes at most 4 MiB"))
        #expect(client.got.hasSuffix("because of previous errors.\r\n+OK\r\n"))
        let whole = try rig.answer(auth + multi + most + exec + quit)
        #expect(whole.utf8.count > count * 4_000 && whole.hasSuffix("\(word)\r\n+OK\r\n"))
        rig.close()

        let poor = try RESPRig { $0.bounds.unfinishedBytes = 8_000 }
        let first = try poor.client(auth + multi + one + one + one)
        poor.until { first.got.hasSuffix(queued + queued + queued) }
        let second = try poor.client(auth + multi + one + one + one)
        poor.until { second.hasFinished }
        #expect(second.got.hasSuffix("-\(RESPRefusal.unfinished.reply ?? "")\r\n"))
        first.send(exec + quit, on: poor.clients[0])
        poor.until { first.hasFinished }
        #expect(first.got.hasSuffix("\(word)\r\n+OK\r\n"))
        poor.close()
    }
}
