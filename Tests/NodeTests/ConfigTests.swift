// The configuration: which layer wins, and that every mistake is named where it stands.

import Cluster
import Foundation
import Testing

@testable import Node
@testable import NodeConfig

private func config(
    _ yaml: String? = nil,
    _ environment: [String: String] = [:],
    _ flags: [ConfigKey: String] = [:]
) throws -> Config {
    guard let yaml else { return try Config(file: nil, environment: environment, flags: flags) }
    let path = NSTemporaryDirectory() + "quell-config-\(UUID().uuidString).yaml"
    try yaml.write(toFile: path, atomically: true, encoding: .utf8)
    defer { unsafe unlink(path) }
    return try Config(file: path, environment: environment, flags: flags)
}

private func complaint(_ yaml: String, _ flags: [ConfigKey: String] = [:]) -> String {
    do {
        _ = try config(yaml, [:], flags)
        return ""
    } catch { return "\(error)" }
}

@Suite struct ConfigTests {
    @Test("flags beat the environment, the environment beats the file, the file beats defaults")
    func layers() throws {
        #expect(try config().basePort8100)
        #expect(try config("base_port: 9000\n").httpPort == 9_000)
        let environment = ["QUELL_BASE_PORT": "9100"]
        #expect(try config("base_port: 9000\n", environment).httpPort == 9_100)
        #expect(try config("base_port: 9000\n", environment, [.basePort: "9200"]).httpPort == 9_200)
    }

    @Test("ports follow the base unless they are set themselves")
    func ports() throws {
        let read = try config("base_port: 9000\nadmin_port: 7000\n")
        #expect((read.httpPort, read.adminPort, read.respPort) == (9_000, 7_000, 9_002))
        #expect((read.peerPort, read.policyPort, read.socketmapPort) == (9_003, 9_004, 9_005))
        #expect(complaint("http_port: 9000\nadmin_port: 9000\n").contains("share a port"))
    }

    @Test("durations, words and choices are read, with their bounds")
    func values() throws {
        let read = try config("staleness_bound: 5m\nwrite_policy: strict\nworker_threads: 3\n")
        #expect(read.stalenessBoundNanos == 300_000_000_000)
        #expect(read.policy == .strict)
        #expect(read.loops == 3)
        #expect(complaint("staleness_bound: 4s\n").contains("outside 5s to 600s"))
        #expect(complaint("staleness_bound: soon\n").contains("write 500ms, 60s"))
        #expect(complaint("write_policy: maybe\n").contains("available, strict"))
        #expect(complaint("name: a b\n").contains("is not a valid name"))
        #expect(complaint("worker_threads: 0\n").contains("1 to 256"))
        for url in [
            "ftp://x", "https://x/?a", "https://x/#a",
            "https://x/\(String(repeating: "a", count: 300))",
        ] {
            #expect(complaint("public_url: '\(url)'\n").contains("is not a valid base URL"))
        }
    }

    @Test("an unknown key is refused with its line and the nearest known one")
    func unknownKeys() {
        let text = complaint("name: n1\nbase_prot: 9000\n")
        #expect(text.contains(":2: unknown key `base_prot`"))
        #expect(text.contains("did you mean `base_port`?"))
        #expect(complaint("colour: red\n").contains("quell.example.yaml"))
        #expect(complaint("name: a\nname: b\n").isEmpty == false)
        #expect(complaint("- a\n- b\n").contains("key: value"))
        #expect(complaint("name: {a: b}\n").contains("plain value"))
    }

    @Test("plain HTTP beyond loopback needs a word of consent")
    func insecure() throws {
        #expect(complaint("listen: 0.0.0.0\n").contains("--insecure-listen"))
        #expect(try config("listen: 0.0.0.0\ninsecure_listen: true\n").listenHost == "0.0.0.0")
        #expect(try config("listen: 127.0.0.9\n").listenHost == "127.0.0.9")
    }

    @Test("the admin port binds the address of all others unless it has its own")
    func adminAddress() throws {
        let open = "listen: 0.0.0.0\ninsecure_listen: true\n"
        #expect(try config(open).adminHost == "0.0.0.0")
        #expect(try config(open).isAdminOpen)
        let closed = try config(open + "admin_listen: 127.0.0.1\n")
        #expect(closed.adminHost == "127.0.0.1" && closed.listenHost == "0.0.0.0")
        #expect(!closed.isAdminOpen)
        #expect(complaint("admin_listen: 10.0.0.1\n").contains("admin_listen: 10.0.0.1 is not"))
    }

    @Test("a cache needs somebody to ask, creates nothing and has a bound")
    func caches() throws {
        #expect(complaint("storage_mode: cache\n").contains("--join"))
        let joined = "storage_mode: cache\njoin: ['10.0.0.2:8103']\n"
        #expect(complaint(joined + "bootstrap: true\n").contains("cannot create a cluster"))
        #expect(complaint(joined + "cache_memory: 1MiB\n").contains("16MiB to 64GiB"))
        #expect(complaint(joined + "cache_memory: 64MB\n").contains("16MiB to 64GiB"))
        let read = try config(
            joined + "cache_memory: 1GiB\nworker_threads: 4\nstaleness_bound: 5s\n"
        )
        #expect(read.isCache && read.cacheBounds.stalenessNanos == 5_000_000_000)
        #expect(read.cacheBounds.entriesCount == 1 << 19)
    }

    @Test("a node that others dial says where, and binds an address")
    func reached() throws {
        let open = "listen: 0.0.0.0\ninsecure_listen: true\njoin: ['n2.example.com:8103']\n"
        #expect(
            complaint(open).contains(":1: listen: other nodes cannot reach this node at 0.0.0.0")
        )
        #expect(
            complaint(open + "advertise: '::'\n").contains("advertise: other nodes cannot reach")
        )
        #expect(complaint(open + "advertise: n1..test\n").contains("neither an address nor a name"))
        let named = try config(open + "advertise: n1.example.com\n")
        #expect(named.advertiseHost == "n1.example.com" && named.join[0].host == "n2.example.com")
        #expect(complaint("listen: n1.example.com\n").contains("is not an IP address"))
    }

    @Test("what Kubernetes puts into the variables of a port is no port")
    func kubernetes() throws {
        let injected = ["QUELL_HTTP_PORT": "tcp://10.96.0.7:8100", "QUELL_PEER_PORT": "9103"]
        let read = try Config(file: nil, environment: injected, flags: [:])
        #expect(read.httpPort == 8_100 && read.peerPort == 9_103)
        #expect(throws: ConfigError.self) {
            try Config(file: nil, environment: ["QUELL_HTTP_PORT": "http"], flags: [:])
        }
    }

    @Test("a quota of the control group bounds the serving loops")
    func cores() {
        for (text, count) in [
            ("max 100000\n", 8), ("200000 100000\n", 2), ("250000 100000\n", 3),
            ("50000 100000\n", 1), ("1600000 100000\n", 8), ("", 8), ("1 0", 8),
        ] { #expect(Cores.usable(of: 8, quota: text) == count, "\(text)") }
    }

    @Test("the memory limit is the lowest of the control group and those above it")
    func memoryLimit() {
        let own = "/proc/self/cgroup"
        let cases: [([String: String], UInt64)] = [
            ([:], 0),
            ([own: "0::/\n", "/sys/fs/cgroup/memory.max": "536870912\n"], 536_870_912),
            ([own: "0::/\n", "/sys/fs/cgroup/memory.max": "max\n"], 0),
            (
                [
                    own: "0::/system.slice/quell.service\n",
                    "/sys/fs/cgroup/system.slice/quell.service/memory.max": "900\n",
                    "/sys/fs/cgroup/system.slice/memory.max": "700\n",
                ], 700
            ),
            (
                [
                    own: "5:cpu:/a\n4:memory:/docker/a\n0::/\n",
                    "/sys/fs/cgroup/memory/memory.limit_in_bytes": "800\n",
                ], 800
            ),
            (
                [
                    own: "4:memory:/\n",
                    "/sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
                ], 0
            ),
        ]
        for (files, bytes) in cases {
            #expect(MemoryLimit.bytes { files[$0].map { Data($0.utf8) } } == bytes, "\(files)")
        }
    }

    @Test("voters are 1, 3 or 5 different names; peers are addresses or names")
    func cluster() throws {
        #expect(complaint("voters: [n1, n2]\n").contains("1, 3 or 5"))
        #expect(complaint("voters: [n1, n1, n2]\n").contains("different"))
        #expect(complaint("join: [a]\n").contains("is not a peer address"))
        #expect(complaint("join: ['10.0.0.300:8103']\n").contains("is not a peer address"))
        #expect(complaint("join: ['10.0.0.2:70000']\n").contains("10.0.0.2:8103"))
        #expect(try config("join: ['n2.example.com:8103']\n").join[0].host == "n2.example.com")
        let long = String(repeating: "a", count: 59)
        #expect(complaint("join: ['\(long):8103']\n").contains("up to 58 characters"))
        #expect(complaint("join: [':1']\n").contains("is not a peer address"))
        let text = "voters: [n1, n2, n3]\njoin: ['10.0.0.2:8103', '[::1]:9', 'localhost:1']\n"
        let joined = try config(text).join
        #expect(joined.map(\.host) == ["10.0.0.2", "::1", "127.0.0.1"])
        #expect(joined.map(\.port) == [8_103, 9, 1])
        #expect(complaint("bootstrap: true\njoin: ['10.0.0.2:1']\n").contains("no peers to join"))
    }
}

extension Config {
    fileprivate var basePort8100: Bool { httpPort == 8_100 && adminPort == 8_101 }
}
