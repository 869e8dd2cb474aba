// `POST /v1/import/echoes`: the webhooks' echo filter, for `quell import --service`.

import Cluster
package import NodeAPI
package import NodeCatalog
import NodeShared
import Records
package import Wire
package import WorkerCore

extension WorkerContext {
    /// Responds with whether a forwarder may have put each address on a provider's list.
    package func importEchoes(
        _ call: Call,
        of tenant: KnownTenant,
        into answer: inout HTTPAnswer
    ) throws {
        let body: JSONValue = try call.json()
        guard let service = ProviderForwarder.Service(rawValue: try body.required("service")) else {
            throw Refused(.badRequest, "`service` must be ses, sendgrid, mailgun or postmark.")
        }
        let values: [JSONValue] = body["addresses"]?.array ?? []
        let addresses: [String] = values.compactMap(\.string)
        let most: Int = NodeAPI.Limits.echoAddressesCount
        guard addresses.count == values.count, (1...most).contains(addresses.count) else {
            throw Refused(.badRequest, "`addresses` must be a list of 1 to \(most) strings.")
        }
        let filter: EchoFilter? = EchoFilter(of: [service], tenant, self)
        if filter != nil {
            try needMarks()
            guard view.mayAllow(now()) else {
                throw Refused(.unavailable, "This node lacks current records. Try another.")
            }
        }
        let echoes: [Bool] = addresses.map { (address: String) -> Bool in
            // The import rejects an invalid address.
            guard let filter, let subject = try? subject(address: Array(address.utf8), tenant)
            else { return false }
            return filter.echo(about: subject) != nil
        }
        answer.json { json in
            json.beginObject()
            json.field("has_forwarder", filter != nil)
            json.key("echoes")
            json.beginArray()
            for isEcho in echoes { json.bool(isEcho) }
            json.endArray()
            json.endObject()
        }
    }
}
