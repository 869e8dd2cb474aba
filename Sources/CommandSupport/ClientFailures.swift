// The exit code and message for an error of a call to a node, or of reading a list.

package import Client
package import ClientBulk

extension Failure {
    /// The exit code that fits what the client met.
    package init(_ error: ClientError) {
        switch error {
        case .invalidAddress(let why): self.init(.configuration, why)
        case .unreachable(let why): self.init(.unreachable, "\(why); is the node running?")
        case .notPermitted(let why): self.init(.notPermitted, why)
        case .malformedAnswer(let why): self.init(.internal, why)
        case .refused(let status, _, let why)
        where [400, 404, 409, 422].contains(status) && !why.isEmpty:
            self.init(.usage, why)
        case .refused(let status, _, _):
            self.init(status >= 500 || status == 429 ? .unreachable : .usage, error.description)
        }
    }

    /// The same, with the code of the error that this client threw.
    package init(_ error: ClientError, from client: QuellClient) {
        self.init(error)
        errorCode = client.code(of: error)
    }

    /// A list that was not read to its end; `rest` says what became of its earlier rows.
    package init(_ fault: ListFault, rest: String = "") {
        self.init(fault.needsChoice ? .usage : .rejectedRows, fault.description + rest)
    }
}
