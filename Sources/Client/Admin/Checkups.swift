// What `quell doctor` asks beside what others do: how long a certificate is good, and when a backup
// was made.

extension QuellClient {
    /// Days for which the certificate at an `https://` address is still good; nil for another one.
    ///
    /// - Throws: where nobody answers, or the certificate is refused already.
    public static func certificateDays(at address: String) throws(ClientError) -> Int? {
        let endpoint = try Endpoint(address)
        guard endpoint.isSecure else { return nil }
        let (deadline, tls) = (Deadline(afterMillis: 5_000), ClientTLS.forInspecting(endpoint))
        return try Connection(to: endpoint, deadline: deadline, tls: tls).certificateDays
    }

    /// Seconds since a backup was made and proved; infinite without one, nil where the node does
    /// not say.
    public func backupSeconds() throws(ClientError) -> Double? {
        try sample(of: "quell_backup_age_seconds")
    }

    /// The ID of the node's cluster; nil while it has none.
    package func clusterID() throws(ClientError) -> String? {
        let id: [UInt8] = try exchange(Request(.get, "/readyz")).cluster
        return id.isEmpty ? nil : String(decoding: id, as: UTF8.self)
    }

    private func sample(of metric: String) throws(ClientError) -> Double? {
        let answer = try exchange(Request(.get, "/metrics"))
        let name: String = metric + " "
        let line = String(decoding: answer.body, as: UTF8.self).split(separator: "\n")
            .first { $0.hasPrefix(name) }
        return line.flatMap { Double($0.dropFirst(name.count)) }
    }
}
