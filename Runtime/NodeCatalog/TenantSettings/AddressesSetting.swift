// /v1/addresses on the admin listener: whether a tenant stores its recipients' addresses.

import Cluster
import NodeAPI
import Suppression
import Wire

struct AddressesSetting: TenantSetting {
    private static let shape: Shape = .object(["store_addresses": .flag])

    var path: StaticString { "/v1/addresses" }
    var listedAfter: AdminRoute { .recipients }
    var operationIDs: (get: String, set: String) { ("addressStorage", "setAddressStorage") }

    var getOperation: Operation {
        Operation(
            "Get whether a tenant stores addresses.",
            query: [.ofTenant, .includeDeleted],
            answer: AddressesSetting.shape,
            .notFound
        )
    }

    var setOperation: Operation {
        Operation(
            "Start storing a tenant's addresses, or stop and delete them.",
            json: .object(["tenant": .name, "store_addresses": .flag], isClosed: true),
            answer: AddressesSetting.shape,
            .notFound,
            .conflict
        )
    }

    var file: SettingFileForm {
        SettingFileForm(
            keys: .direct(["store_addresses"]),
            read: readFlag,
            warning: { _, new in new.bool == true ? nil : "deletes the stored addresses" }
        )
    }

    func values(for request: SettingRequest) throws(Refused) -> [TenantValue] {
        guard let isOn = request.body["store_addresses"]?.bool else {
            throw Refused(.badRequest, "`store_addresses` must be true or false.")
        }
        let current: AddressStorage = request.current.addresses
        return [.addresses(current.switched(on: isOn, nowMillis: request.nowMillis))]
    }

    func json(of settings: TenantSettings, in scope: Scope) throws(Refused) -> JSONValue {
        .object(["store_addresses": .bool(settings.addresses.isOn)])
    }

    func auditText(of value: TenantValue) -> String? {
        guard case .addresses(let storage) = value else { return nil }
        return "stored addresses " + (storage.isOn ? "on" : "off")
    }
}
