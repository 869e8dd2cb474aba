// A node that refuses a request names the JSON field. These functions name what the user typed.

import Client
import CommandSupport

extension Failure {
    /// The failure with the refused address in place of its field; nil if it is about none.
    ///
    /// `addresses` are those of the request, in its order.
    func naming(_ addresses: [GivenAddress]) -> Failure? {
        guard let field = description.prefixMatch(of: #/`address(?:es\[(\d+)\])?` is not an /#),
            let address = addresses.dropFirst(field.1.flatMap { Int($0) } ?? 0).first
        else { return nil }
        let name: String = address.name == address.text ? "`\(address.text)`" : address.name
        return Failure(code, "\(name) is not a valid e-mail address, such as ada@example.com")
    }

    /// The message with `--until` in place of a leading field `until`, if that option was passed.
    func namingOption(in arguments: [String]) -> String {
        guard code == .usage,
            let field = description.prefixMatch(of: #/`([a-z_]+?)(?:s\[\d+\])?` /#)
        else { return description }
        let option: String = "--" + String(field.1.map { $0 == "_" ? "-" : $0 })
        let isPassed: Bool = arguments.contains { $0 == option || $0.hasPrefix(option + "=") }
        return isPassed ? "\(option) \(description[field.range.upperBound...])" : description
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
