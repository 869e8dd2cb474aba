// A worker thread's routes without sockets; the test plays the node loop.

import Cluster
import EventLoop
import FunctionHost
import NodeAPI
import NodeCatalog
import NodeConfig
import Storage
import Suppression
import Testing
import Token
import Wire

@testable import NodeShared
@testable import Servers
@testable import Serving
@testable import WorkerCore

/// An HTTP response as it would be sent.
struct TestResponse {
    let text: String

    init(_ write: (inout HTTPAnswer) -> Void) {
        var answer = HTTPAnswer(after: [], isHead: false, closes: false, keepsOldAlive: false)
        write(&answer)
        text = String(decoding: answer.finish(), as: UTF8.self)
    }

    var status: Int? { Int(text.dropFirst(9).prefix(3)) }

    func json() throws -> JSONValue {
        try JSONValue(parsing: Array(text.utf8.drop { $0 != UInt8(ascii: "{") }))
    }
}

/// One tenant with the stream `news` and its topic `weekly`, and the routes that serve it.
final class TestWorker: HTTPResponder {
    /// An API key with every scope, and one that may only check.
    let key: ApiKey = .random()
    let checkKey: ApiKey = .random()
    let service: PublicService
    let metrics = NodeMetrics()
    /// The responses that were sent after their route had returned.
    private(set) var deferred: [TestResponse] = []
    /// The bodies of the streamed responses that have ended.
    private(set) var streamed: [[UInt8]] = []
    let door: LoopDoor
    private var unfinished: [UInt8] = []
    private let loop: Loop
    private let node: Mailbox<NodeMessage>
    private let filter: RecipientFilter
    private let memory: Published<MarkMemory>
    private var sequence: UInt64 = 0

    init(store: Store? = nil) throws {
        var reader: ReadTransaction? = nil
        if let store { reader = try store.reader() }
        loop = try Loop()
        door = LoopDoor(mailbox: try Mailbox(loop: loop, bound: 2))
        node = try Mailbox(loop: loop, bound: 16)
        filter = try RecipientFilter(lineCount: 64)
        memory = Published(MarkMemory(filter: filter))
        let worker = WorkerContext(
            index: 0,
            config: try Config(file: nil, environment: [:], flags: [.publicURL: "https://u.test"]),
            metrics: LoopMetrics(),
            node: node,
            nodeMetrics: metrics,
            functions: LoopFunctions(
                .builtIn(["unsubscribe", "preferences", "check"]),
                stalenessBoundNanos: 60_000_000_000
            ),
            view: View(reader: reader, shared: memory.reader(), door: door, boundNanos: .max),
            catalog: try catalog([(key, .all), (checkKey, .check)])
        )
        service = PublicService(worker: worker, state: StateDoor(), loop: loop)
        worker.http = self
    }

    func close() {
        service.worker.http = nil
        service.worker.view.close()
        node.close()
        door.mailbox.close()
        loop.close()
    }

    /// Serves a request, with a JSON body unless `type` names another; nil if it is deferred.
    func request(
        _ method: HTTPMethod,
        _ path: String,
        query: String? = nil,
        key: ApiKey? = nil,
        type: String = "application/json",
        body: String? = nil
    ) -> TestResponse? {
        var bytes: [UInt8] = []
        func place(_ text: String?) -> HTTPRange {
            guard let text else { return .absent }
            bytes += text.utf8
            return HTTPRange(bytes.count - text.utf8.count, bytes.count)
        }
        var head = RequestHead()
        (head.method, head.hasBody) = (method, body != nil)
        head.path = place(path)
        head.target = head.path
        head.query = place(query)
        head.authorization = place(key.map { "Bearer \($0.text)" })
        head.contentType = place(type)
        head.body = place(body)
        sequence += 1
        let exchange = Exchange(slot: 0, generation: 0, request: sequence)
        let input: [UInt8] = bytes
        let response = TestResponse {
            _ = service.serve(head: head, bytes: input.span, exchange: exchange, into: &$0)
        }
        return response.text.isEmpty ? nil : response
    }

    /// The writes that the node loop would receive at the end of this turn.
    func takeWrites() -> [WriteMessage] {
        service.writes.flush()
        return takeMessages().compactMap { if case .write(let write) = $0 { write } else { nil } }
    }

    /// Empties the node loop's mailbox.
    func takeMessages() -> [NodeMessage] {
        var messages: [NodeMessage] = []
        node.drain(into: &messages)
        return messages
    }

    /// Makes a write visible and acknowledges it, as the node loop does once it is durable.
    func commit(_ write: WriteMessage) {
        for case .suppress(let key, _, _, _) in write.drafts { _ = filter.insert(key, asks: false) }
        let dots = DotRange(
            origin: Origin(node: NodeID(raw: 1), epoch: Epoch(raw: 1)),
            interval: SequenceInterval(first: 1, last: UInt64(write.drafts.count))
        )
        service.writes.acknowledge(write.caller, .quorum, dots, undoable: [])
    }

    func grantLease() {
        service.worker.view.vouch(Lease(asOfNanos: Clock.bootNanoseconds(), generation: 1))
    }

    func complete(_ exchange: Servers.Exchange, _ body: (inout HTTPAnswer) -> Void) -> Bool {
        deferred.append(TestResponse(body))
        return true
    }

    func send(_ exchange: Servers.Exchange, _ bytes: Span<UInt8>) -> Bool {
        for at in bytes.indices { unfinished.append(bytes[at]) }
        return true
    }

    func finish(_ exchange: Servers.Exchange) {
        streamed.append(unfinished)
        unfinished = []
    }

    func begin(_ exchange: Servers.Exchange, _ body: (inout HTTPAnswer) -> Void) -> Bool { true }
    func abort(_ exchange: Servers.Exchange) {}
    func resume(_ exchange: Servers.Exchange) {}
    func hasCaller(_ exchange: Servers.Exchange) -> Bool { true }
    func spend(_ exchange: Servers.Exchange) -> Bool { true }
    func reserve(_ bytes: Int, for exchange: Servers.Exchange, of tenant: UInt64) -> Bool { true }
    func peer(of exchange: Servers.Exchange) -> PeerKey? { nil }
    func requestID(of exchange: Servers.Exchange) -> String? { nil }
}

private func catalog(_ keys: [(ApiKey, KeyScopes)]) throws -> Catalog {
    let (admin, clusterKey) = (AdminKey.random(), ClusterKey.random())
    let (secret, tenant) = (ClusterSecret.random(), TenantID(raw: 7))
    let name: [UInt8] = Setting.tenant(tenant, name: "shop", sealedPepper: []).registerName
    let pepper: [UInt8] = secret.seal(secret.pepper(of: tenant), for: .pepper, register: name)
    let linkKey: Setting = .tokenKey(tenant, id: 1, createdSeconds: 1, sealedMaster: [])
    let master: [UInt8] = secret.seal(
        secret.tokenMaster(of: tenant, id: 1).bytes,
        for: .tokenMaster,
        register: linkKey.registerName
    )
    var settings: [Setting] = [
        .clusterSecret(sealed: clusterKey.seal(secret)),
        .admin(publicKey: admin.publicKey, hash: admin.hash),
        .tenant(tenant, name: "shop", sealedPepper: pepper),
        .tokenKey(tenant, id: 1, createdSeconds: 1, sealedMaster: master),
        .stream(tenant, StreamID(raw: 1), name: "news", streamClass: .marketing),
        .topic(tenant, StreamID(raw: 1), TopicID(raw: 2), name: "weekly"),
    ]
    for (n, (key, scopes)) in keys.enumerated() {
        settings.append(.key(tenant, name: "key\(n)", hash: key.hash, scopes: scopes))
    }
    let registers: [Register] = settings.map {
        admin.signed(name: $0.registerName, generation: 1, final: false, value: $0.value)
    }
    var signatories = Signatories()
    let faults = signatories.keep(registers) { _ in true }
    try #require(faults.isEmpty)
    let file: ClusterKeyFile = try #require(ClusterKeyFile(text: Array(clusterKey.hex.utf8)))
    return Catalog(signatories, file, opened: nil)
}
