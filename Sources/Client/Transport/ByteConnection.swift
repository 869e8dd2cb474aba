// A connection for a protocol that another module speaks, with TLS or without.

/// Sends and receives bytes; each wait is limited to a number of milliseconds.
package final class ByteConnection {
    private let connection: Connection

    /// Connects to `http://HOST:PORT`, or with TLS to `https://HOST:PORT`.
    package init(to address: String, tls: ClientTLS, millis: Int) throws(ClientError) {
        let deadline = Deadline(afterMillis: millis)
        connection = try Connection(to: Endpoint(address), deadline: deadline, tls: tls)
    }

    /// Whether bytes have arrived that were not received yet, or the connection has ended.
    package var hasUnread: Bool { connection.hasUnread() }

    package func send(_ bytes: [UInt8], millis: Int) throws(ClientError) {
        do { try connection.sendThrough(bytes, Deadline(afterMillis: millis)) } catch {
            throw .unreachable(error.text)
        }
    }

    /// Receives at least one byte into the front of the buffer, and returns how many.
    package func receive(into buffer: inout [UInt8], millis: Int) throws(ClientError) -> Int {
        let deadline = Deadline(afterMillis: millis)
        do { return try connection.receive(into: &buffer, deadline, isSilent: true) } catch {
            throw .unreachable(error.text)
        }
    }
}
