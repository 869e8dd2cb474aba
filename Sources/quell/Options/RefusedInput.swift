// A node that refuses a request names the JSON field. These functions name what the user typed.

import Client
import CommandSupport
import Wire

extension Failure {
    /// The failure with the refused address in place of its field; nil if it is about none.
    ///
    /// `addresses` are those of the request, in its order.
    func naming(_ addresses: [GivenAddress]) -> Failure? {
        guard errorCode == .invalidAddress,
            let address = addresses.dropFirst(NodeTexts.addressIndex(in: description)).first
        else { return nil }
        let isTyped: Bool = address.name == address.text
        let name: String = isTyped ? "the address `\(address.text)`" : address.name
        return Failure(code, "\(name) is not a valid e-mail address, such as ada@example.com")
    }

    /// The message with `--until` in place of the field `until`, for each option that was passed.
    func namingOptions(in arguments: [String]) -> String {
        guard code == .usage else { return description }
        return NodeTexts.replacingFields(in: description) { field -> String? in
            let option: String = "--" + String(field.map { $0 == "_" ? "-" : $0 })
            let isPassed: Bool = arguments.contains { $0 == option || $0.hasPrefix(option + "=") }
            return isPassed ? option : nil
        }
    }
}

extension Endpoints {
    /// Runs a call like `call(_:)`, and names the address that the node refuses.
    func call<R>(
        about addresses: [GivenAddress],
        _ body: (QuellClient) throws(ClientError) -> R
    ) throws(Failure) -> R {
        do throws(Failure) { return try call(body) } catch {
            throw error.naming(addresses) ?? error
        }
    }
}
