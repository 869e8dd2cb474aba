// What must hold for every tenant setting, and that the compiler cannot check.

import Cluster
import NodeAPI
import NodeCatalog
import Suppression
import Testing

@testable import AdminAPI
@testable import Storage

@Suite struct TenantSettingTests {
    private func example(_ kind: TenantValue.Kind) -> TenantValue {
        switch kind {
        case .domains: .domains(publicURL: "https://u.example.com", mailDomain: "")
        case .pages: .pages(json: Array("{}".utf8))
        case .retention: .retention(Retention(.unsubscribe, days: 90, after: nil, nowMillis: 1))
        case .softBounces: .softBounces(SoftBounceRule(count: 3, windowDays: 60))
        case .labels: .labels(.tenant, json: Array("{}".utf8))
        case .addresses: .addresses(AddressStorage().switched(on: false, nowMillis: 7))
        case .streamFlag(let flag): .streamFlag(flag, StreamID(raw: 3), isOn: true)
        }
    }

    @Test(
        "the audit log keeps exactly the values that it shows",
        arguments: TenantValue.Kind.allCases
    )
    func audited(kind: TenantValue.Kind) throws {
        let setting: Setting = .tenantValue(TenantID(raw: 7), example(kind))
        let registers: [Register] = [setting.value, []].map {
            Register(
                name: setting.registerName,
                generation: 1,
                final: false,
                value: $0,
                author: [],
                signature: []
            )
        }
        #expect(try Setting(registers[0]) == setting)
        let rows: [[UInt8]] = registers.map { Act.row(of: $0, atMillis: 1) }
        let isShown: Bool = kind.setting.auditText(of: example(kind)) != nil
        #expect(isShown == (rows[0] != rows[1]))
    }

    @Test("a purge deletes it", arguments: TenantValue.Kind.allCases)
    func purged(kind: TenantValue.Kind) {
        let setting: Setting = .tenantValue(TenantID(raw: 7), example(kind))
        #expect(PurgeOrders.owner(ofSetting: setting.registerName) == TenantID(raw: 7))
    }

    @Test(
        "its path has two routes for admins; a sign-up key reaches only the branding",
        arguments: TenantValue.Kind.allCases
    )
    func routes(kind: TenantValue.Kind) {
        let rows: [Route] = AdminEndpoint.all.map(\.row).filter {
            $0.path.description == "/v1/\(kind.rawValue)"
        }
        #expect(rows.map(\.methods.words) == ["GET", "POST"])
        #expect(rows.allSatisfy { $0.access == (kind == .pages ? .signingUp : .admin) })
    }
}
