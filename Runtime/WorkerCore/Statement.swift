// What a node signs, and with which key: `GET /v1/proof`.
//
//     {"kind","at","node","ledger":{"number","head","sealed"}, and what the kind says}
//
// Every statement names the newest seal of the history. So whoever keeps a receipt keeps a head,
// and a ledger that was rewritten later does not have it.

import EventLoop
package import NodeAPI
package import NodeCatalog
package import Suppression
package import Token
package import Wire

/// Signs in the name of one node.
package struct StatementSigner: Sendable {
    package let notary: Notary
    package let head: LedgerHead?
    private let node: String

    /// - Throws: before the cluster's secret is here.
    package init(_ catalog: Catalog, node: String) throws(Refused) {
        guard let notary = catalog.notary else {
            throw Refused(
                .unavailable,
                "This node has not joined its cluster yet; try again.",
                code: .notJoined
            )
        }
        self.notary = notary
        head = catalog.ledgerHead
        self.node = node
    }

    /// Signs what `body` writes as members of an open object.
    package func states(_ kind: StaticString, _ body: (inout JSONWriter) -> Void) -> String {
        var bytes: [UInt8] = []
        bytes.appendJSON { json in
            json.beginObject()
            json.field("kind", kind)
            json.key("at")
            json.time(millis: Clock.wallMilliseconds())
            json.field("node", node)
            json.ledger(head)
            body(&json)
            json.endObject()
        }
        return notary.signed(bytes)
    }
}

extension Call {
    /// Whether the query has this word, alone or with any value but `false` and `0`.
    func asks(for name: StaticString) -> Bool {
        guard !query.isEmpty, let value = parameter(name) else { return false }
        return value != Array("false".utf8) && value != Array("0".utf8)
    }
}

extension JSONWriter {
    /// Whom a statement is about: tenant and digest.
    package mutating func subject(_ recipient: Recipient, of tenant: KnownTenant) {
        field("tenant", String(decoding: tenant.name, as: UTF8.self))
        field("person", hexText(recipient.high) + hexText(recipient.low))
    }

    /// Scope, reason and times of a mark, as members of an open object.
    package mutating func stated(
        _ key: MarkKey,
        _ mark: Mark?,
        _ tenant: KnownTenant,
        at seconds: UInt64
    ) {
        let words = tenant.words(of: key.scope)
        field("stream", words.map { String(decoding: $0.stream, as: UTF8.self) })
        field("topic", words.map { String(decoding: $0.topic, as: UTF8.self) })
        field("reason", key.reason.word)
        if let wide = key.overridden {
            overrides(stream: tenant.words(of: wide.scope)?.stream, wide.reason)
        }
        if let since = mark?.since(atSeconds: seconds) {
            self.key("since")
            time(millis: since.wallMillis)
        }
        if let end = mark?.end(atSeconds: seconds) {
            self.key("until")
            time(millis: end * 1_000)
        }
    }
}
