// Backups, and what a cluster that was restored from one may lack, as an operator asks for them.

internal import Wire

/// A backup that a node has begun.
public struct BegunBackup: Sendable {
    /// Its name among the node's.
    public let id: String
    /// Everything that was acknowledged before it was asked for is in it.
    public let isWhole: Bool
}

/// An API key that may do less than it says until the restore is accepted.
public struct SleepingKey: Sendable {
    /// Its tenant, or nothing where that has no name.
    public let tenant: String
    /// Its name.
    public let name: String
    /// What it may not do yet.
    public let scopes: [String]

    init?(_ json: JSONValue) {
        guard let name = json["name"]?.string, let scopes = json["scopes"]?.array else {
            return nil
        }
        tenant = json["tenant"]?.string ?? ""
        self.name = name
        self.scopes = scopes.compactMap(\.string)
    }
}

/// Voters that are missing, where they are too many for the others to go on.
public struct LostVoters: Sendable {
    /// Their names.
    public let names: [String]
    /// Seconds until one of the others may go on without them.
    public let waitSeconds: Int64
    /// Writes that somebody has named, and that the asked node does not have.
    public let missingCount: Int64
    /// Everything acknowledged before this moment is on the asked node; nil: not known.
    public let wholeUntil: String?

    init?(_ json: JSONValue) {
        guard let names = json["voters"]?.array, let wait = json["wait_seconds"]?.integer else {
            return nil
        }
        self.names = names.compactMap(\.string)
        waitSeconds = wait
        missingCount = json["missing"]?.integer ?? 0
        wholeUntil = json["whole_until"]?.string
    }
}

/// A state in which a node or its voters are not trusted, and the way out of it.
package struct DistrustReport: Sendable {
    package let problem: String
    package let next: String
    /// The voters that are stopped or unreachable.
    package let absent: [String]

    fileprivate init?(_ json: JSONValue) {
        guard let problem = json["problem"]?.string, let next = json["next"]?.string else {
            return nil
        }
        self.problem = problem
        self.next = next
        absent = json["absent"]?.array?.compactMap(\.string) ?? []
    }
}

/// What a node says of restores.
public struct RecoveryState: Sendable {
    /// Nobody is allowed before an operator has accepted the restore.
    public let isClosed: Bool
    /// Nor because too many voters were off for long, or put back from a copy.
    public let isStuck: Bool
    /// Nor because every node has lost records to corruption.
    public let isDamaged: Bool
    /// Nil if all is trusted.
    package let distrust: DistrustReport?
    /// Nil while a majority of the voters is there.
    public let lost: LostVoters?
    /// Opt-outs from this moment on may be missing; nil: not known, or never restored.
    public let wholeUntil: String?
    /// Keys for which backups are sealed.
    public let locksCount: Int64
    /// API keys that wake with the acceptance.
    public let keys: [SleepingKey]
    /// Admin keys that do.
    public let adminKeys: [(id: String, name: String)]
    /// The site keys in use, whose revocation a rollback may have lost.
    package let siteKeys: [String]
    /// The name of the history that the node's backups belong to; nil if it is unknown.
    package let history: String?
    /// The node's answer as one line of JSON.
    public let json: String
}

extension QuellClient {
    /// Lets the node begin a backup.
    ///
    /// `head` is that of the last one in hexadecimal digits; an increment adds to it where it can.
    public func beginBackup(
        after head: String? = nil,
        isIncrement: Bool = false
    ) throws(ClientError) -> BegunBackup {
        var request = Request(post: "/v1/backup") { json in
            guard let head else { return }
            json.field("after", head)
            json.field("increment", isIncrement)
        }
        request.isRepeatable = false
        let json = try ask(request)
        guard let id = json["backup"]?.string, let isWhole = json["whole"]?.bool else {
            throw unexpected("backup")
        }
        return BegunBackup(id: id, isWhole: isWhole)
    }

    /// A piece of the file; empty behind the last.
    public func piece(_ number: Int, of backup: BegunBackup) throws(ClientError) -> [UInt8] {
        let query: [(StaticString, String)] = [("backup", backup.id), ("piece", "\(number)")]
        let answer = try exchange(Request(.get, "/v1/backup/pieces", query: query))
        guard answer.status == 200 else { throw refusal(answer) }
        return answer.body
    }

    /// What a restored cluster may lack.
    public func recovery() throws(ClientError) -> RecoveryState {
        let json = try ask(Request(.get, "/v1/recovery"))
        let keys = try listing(json, "keys", SleepingKey.init)
        let admins = try listing(json, "admin_keys") { row -> (id: String, name: String)? in
            guard let id = row["id"]?.string, let name = row["name"]?.string else { return nil }
            return (id, name)
        }
        guard let isClosed = json["closed"]?.bool else { throw unexpected("recovery") }
        return RecoveryState(
            isClosed: isClosed,
            isStuck: json["stuck"]?.bool ?? false,
            isDamaged: json["damaged"]?.bool ?? false,
            distrust: json["distrust"].flatMap(DistrustReport.init),
            lost: json["lost"].flatMap(LostVoters.init),
            wholeUntil: json["whole_until"]?.string,
            locksCount: json["recovery_keys"]?.integer ?? 0,
            keys: keys.rows,
            adminKeys: admins.rows,
            siteKeys: json["site_keys"]?.array?.compactMap(\.string) ?? [],
            history: json["history"]?.string,
            json: keys.json
        )
    }

    /// Lets nobody be allowed, as after a restore.
    public func holdAfterSnapshots() throws(ClientError) -> Changed {
        try change(Request(post: "/v1/recovery") { $0.field("action", "hold") })
    }

    /// Lets nodes allow again, whatever the backup lacked.
    public func acceptRestore() throws(ClientError) -> Changed {
        try change(Request(post: "/v1/recovery") { $0.field("action", "accept") })
    }

    /// Lets a voter go on without those that are named, which are a majority.
    public func goOn(from name: String, without lost: [String]) throws(ClientError) -> Changed {
        try change(
            Request(post: "/v1/recovery") { json in
                json.field("action", "go-on")
                json.field("from", name)
                json.key("lost")
                json.beginArray()
                for name in lost { json.string(name) }
                json.endArray()
            }
        )
    }

    /// Names the recovery key of a cluster that has none.
    public func lockBackups(publicKey: String) throws(ClientError) -> Changed {
        try change(
            Request(post: "/v1/recovery") { json in
                json.field("action", "lock")
                json.field("public_key", publicKey)
            }
        )
    }
}
