// Bodies that the head alone decides against: answered at once, kept nowhere, heard by the client.

import EventLoop
import Servers
import Testing
import Wire

private let closed = "POST /closed HTTP/1.1\r\nHost: h\r\n"
private let next = "GET /next HTTP/1.1\r\nHost: h\r\n\r\n"

@Suite struct UnreadBodyTests {
    @Test("is answered before any of it has come")
    func atOnce() throws {
        let rig = try Rig()
        let client = try rig.client("\(closed)Content-Length: 90000\r\n\r\n")
        rig.until { client.hasFinished }
        #expect(client.statuses == ["401"])
        #expect(client.got.contains("Connection: close"))
        #expect(client.got.hasSuffix("\r\n\r\n0"))
        rig.close()
    }

    @Test("a client that sends all of it first still reads the answer")
    func heard() throws {
        let rig = try Rig()
        let client = try rig.client("\(closed)Content-Length: \(4 << 20)\r\n\r\n", reads: false)
        rig.until { rig.routes.served == 1 }
        rig.send([UInt8](repeating: 0x61, count: 4 << 20))
        var (before, most) = (rig.server.traffic.receivedBytes, 0)
        rig.until {
            let now = rig.server.traffic.receivedBytes
            most = max(most, now - before)
            before = now
            return now > 4 << 20
        }
        #expect(most <= 65_536, "others have their turn in between")
        // Slow, but no slower than a body that is read.
        for second in 1...60 { rig.server.sweep(now: UInt64(second) * 1_000) }
        #expect(rig.server.traffic.open == 1)
        rig.clients[0].startReading()
        rig.until { client.hasFinished }
        #expect(client.statuses == ["401"])
        rig.close()
    }

    @Test("a client that waits for 100 Continue gets the refusal in its place")
    func expected() throws {
        let rig = try Rig()
        let fields = "Expect: 100-continue\r\nContent-Length: 10\r\n\r\n"
        let client = try rig.client(closed + fields)
        rig.until { client.hasFinished }
        #expect(client.statuses == ["401"])
        rig.close()
    }

    @Test("a small one is read, and the connection goes on")
    func small() throws {
        let rig = try Rig()
        let client = try rig.client("\(closed)Content-Length: 5\r\n\r\nhello\(next)")
        rig.until { client.got.hasSuffix("/next") }
        #expect(client.statuses == ["401", "200"])
        rig.close()
    }

    @Test("in chunks it is refused as well: nobody knows how much will come")
    func chunked() throws {
        let rig = try Rig()
        let client = try rig.client("\(closed)Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n")
        rig.until { client.hasFinished }
        #expect(client.statuses == ["401"])
        rig.close()
    }

    @Test("what becomes allowed before its turn is read after all")
    func opened() throws {
        let rig = try Rig()
        let body = String(repeating: "a", count: 9_000)
        rig.routes.opensBeforeTurn = true
        let client = try rig.client("\(closed)Content-Length: 9000\r\n\r\n\(body)\(next)")
        rig.until { client.got.hasSuffix("/next") }
        #expect(client.statuses == ["200", "200"])
        #expect(client.got.contains("\r\n\r\n9000"))
        rig.close()
    }
}

@Suite struct UnfinishedBodyTests {
    private func post(_ field: String) -> String {
        "POST /echo HTTP/1.1\r\nHost: h\r\n\(field)\r\n\r\n"
    }

    @Test("the body with which all together keep too much is 503, the others and small ones go on")
    func cap() throws {
        let rig = try Rig { $0.bounds.unfinishedBytes = 60_000 }
        let first = try rig.client(post("Content-Length: 50000") + "a")
        rig.until { rig.server.traffic.receivedBytes > 0 }
        let second = try rig.client(post("Content-Length: 50000"))
        rig.until { second.hasFinished }
        #expect(second.statuses == ["503"])
        #expect(second.got.contains("Retry-After: 2\r\n"))
        #expect(rig.server.traffic.crowded == 1)
        #expect(rig.server.counters.refused(.unfinished) == 1)
        let small = try rig.client(
            post("Content-Length: 4096") + String(repeating: "b", count: 4_096)
        )
        rig.until { small.got.hasSuffix("bbb") }
        #expect(small.statuses == ["200"])
        rig.send([UInt8](repeating: 0x61, count: 49_999))
        rig.until { first.got.hasSuffix("aaa") }
        #expect(first.statuses == ["200"])
        let third = try rig.client(
            post("Content-Length: 50000") + String(repeating: "c", count: 50_000)
        )
        rig.until { third.got.hasSuffix("ccc") }
        #expect(third.statuses == ["200"], "what is answered keeps nothing")
        rig.clients[0].close()
        let fourth = try rig.client(post("Content-Length: 50000"))
        rig.until { rig.server.traffic.accepted == 5 }
        rig.clients[4].close()
        rig.until { rig.server.traffic.open == 2 }
        let fifth = try rig.client(
            post("Content-Length: 50000") + String(repeating: "e", count: 50_000)
        )
        rig.until { fifth.got.hasSuffix("eee") }
        #expect(fourth.got.isEmpty && fifth.statuses == ["200"], "who is gone keeps nothing")
        rig.close()
    }

    @Test("who keeps much leaves half of the room to others")
    func shares() throws {
        let rig = try Rig { $0.bounds.unfinishedBytes = 100_000 }
        func post(_ path: String) throws -> Client {
            let client = try rig.client(
                "POST \(path) HTTP/1.1\r\nHost: h\r\nContent-Length: 30000\r\n\r\n"
            )
            let count = rig.server.traffic.receivedBytes
            rig.until { rig.server.traffic.receivedBytes > count }
            return client
        }
        let hers = try (0..<3).map { _ in try post("/hers") }
        rig.until { hers[2].hasFinished }
        #expect(hers.map(\.statuses) == [[], [], ["503"]])
        let his = try post("/his")
        rig.pass(turns: 10)
        #expect(his.got.isEmpty && !his.hasFinished)
        rig.close()
    }

    @Test("chunks count as they come")
    func chunks() throws {
        let rig = try Rig { $0.bounds.unfinishedBytes = 20_000 }
        let client = try rig.client(post("Transfer-Encoding: chunked") + "c350\r\n")
        rig.until { rig.server.traffic.receivedBytes > 0 }
        rig.send([UInt8](repeating: 0x61, count: 10_000))
        rig.pass(turns: 10)
        #expect(client.got.isEmpty)
        rig.send([UInt8](repeating: 0x61, count: 20_000))
        rig.until { client.hasFinished }
        #expect(client.statuses == ["503"])
        rig.close()
    }
}
