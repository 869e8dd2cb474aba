// Who hears that an answer may be another one now, and who does not any more.

import EventLoop
import Servers
import Testing
import Wire

private let begin = "HELLO 3 AUTH acme key\r\nCLIENT TRACKING ON\r\n"
private let forgetAll = ">2\r\n$10\r\ninvalidate\r\n_\r\n"

@Suite struct RESPTrackingTests {
    @Test(
        "whoever has ended it is told nothing: it would be taken for the next reply",
        arguments: [
            "CLIENT TRACKING OFF", "HELLO 2", "HELLO 2 AUTH other key", "RESET\r\nAUTH acme key",
        ]
    )
    func ended(end: String) throws {
        let rig = try RESPRig()
        let client = try rig.client("\(begin)\(end)\r\nPING\r\n")
        rig.until { client.got.hasSuffix("+PONG\r\n") }
        #expect(rig.sets.tracked.isEmpty && rig.sets.seats.count >= 1)
        #expect(!client.got.contains("invalidate"))
        #expect(!rig.server.invalidate([Array("a".utf8)], of: rig.sets.seats[0]))
        client.send("PING\r\n", on: rig.clients[0])
        rig.until { client.got.hasSuffix("+PONG\r\n+PONG\r\n") }
        rig.close()
    }

    @Test("another principal hears of its own answers, and keeps none of the one before")
    func renewed() throws {
        let rig = try RESPRig()
        let client = try rig.client("\(begin)\(auth)PING\r\n")
        rig.until { client.got.hasSuffix("+OK\r\n+OK\r\n+PONG\r\n") }
        #expect(rig.sets.seats.count == 1)
        client.send(array("AUTH", "other", "key"), on: rig.clients[0])
        rig.until { client.got.hasSuffix("+PONG\r\n+OK\r\n\(forgetAll)") }
        #expect(rig.sets.seats.count == 2 && rig.sets.tracked.count == 1)
        rig.close()
    }

    @Test("a revoked key ends it, and the next one begins it again")
    func revoked() throws {
        let rig = try RESPRig()
        rig.sets.isRevoked = true
        let client = try rig.client("\(begin)GET a\r\n")
        rig.until { client.got.hasSuffix("-NOAUTH revoked\r\n\(forgetAll)") }
        #expect(rig.sets.tracked.isEmpty)
        #expect(!rig.server.invalidate(nil, of: rig.sets.seats[0]))
        client.send(auth, on: rig.clients[0])
        rig.until { client.got.hasSuffix("+OK\r\n\(forgetAll)") }
        #expect(rig.server.invalidate([Array("a".utf8)], of: rig.sets.seats[0]))
        rig.close()
    }

    @Test("a connection that is gone is forgotten, said goodbye or not")
    func closed() throws {
        let rig = try RESPRig()
        _ = try rig.answer(begin + quit)
        #expect(rig.sets.seats.count == 1 && rig.sets.tracked.isEmpty)
        _ = try rig.client(begin)
        rig.until { rig.sets.tracked.count == 1 }
        rig.clients[1].close()
        rig.until { rig.sets.tracked.isEmpty }
        rig.close()
    }

    @Test("what a client wants to hear of has a bound")
    func prefixes() throws {
        let rig = try RESPRig()
        func ask(_ count: Int, _ prefix: String) throws -> String {
            let words =
                ["CLIENT", "TRACKING", "ON", "BCAST"]
                + (0..<count).flatMap { _ in ["PREFIX", prefix] }
            let command = words.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined()
            return try rig.answer("HELLO 3 AUTH acme key\r\n*\(words.count)\r\n\(command)" + quit)
        }
        #expect(try ask(50, "allow:").hasSuffix("*0\r\n+OK\r\n+OK\r\n"))
        for (count, prefix) in [(100, "allow:"), (1, String(repeating: "a", count: 4_096))] {
            let got = try ask(count, prefix)
            #expect(got.contains("-ERR too many prefixes, or too long ones\r\n"))
        }
        #expect(rig.sets.seats.count == 1)
        rig.close()
    }
}
