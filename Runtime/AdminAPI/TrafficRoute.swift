// `GET /v1/traffic`: the fleet's last day minute by minute, and the last list of each tenant.
//
// The minutes count the requests of all tenants, so a tenant's own key gets none.

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Suppression
import Wire

extension AdminService {
    func traffic(for viewer: Viewer, into answer: inout HTTPAnswer) {
        let traffic: TrafficHistory = monitor.currentTraffic()
        let tenants = viewer.tenant.map { [$0] } ?? catalog.allTenants
        answer.json { json in
            json.beginObject()
            json.key("minutes")
            json.beginObject()
            for series in TrafficHistory.Series.allCases {
                json.key(series.rawValue)
                json.beginArray()
                for minute in traffic.minutes where viewer.tenant == nil {
                    json.integer(minute[series] ?? 0)
                }
                json.endArray()
            }
            json.endObject()
            json.key("imports")
            json.beginArray()
            for tenant in tenants {
                guard let list = traffic.imports[tenant.id] else { continue }
                json.beginObject()
                json.field("tenant", String(decoding: tenant.name, as: UTF8.self))
                json.field("rows", list.rows)
                json.key("first")
                json.time(millis: list.firstMillis)
                json.key("last")
                json.time(millis: list.lastMillis)
                json.endObject()
            }
            json.endArray()
            json.key("at")
            json.time(millis: now().wallMillis)
            json.endObject()
        }
    }
}
