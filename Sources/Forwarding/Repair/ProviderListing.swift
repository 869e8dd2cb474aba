// Lists, looks up and deletes the entries of a provider's list.
//
// Docs/decisions/0074 names the source of each request.

import Client
import CommandSupport
import Foundation
import Wire

extension MailService {
    /// Tries of a request; with the pauses between them they outlast a limit per minute.
    private static let triesCount: Int = 8
    /// The longest `Retry-After` that a round waits for, because new opt-outs wait too.
    private static let longestWaitSeconds: TimeInterval = 60

    /// Addresses that are looked up before they are added together, within about two seconds.
    var lookUpCount: Int { group == nil ? min(addressesCount, 10) : addressesCount }

    /// Reads the list to its end, or throws.
    func forEachPage(_ take: ([ListedEntry]) throws -> Void) throws {
        var query: String? =
            switch kind {
            case .ses: "?PageSize=1000"
            case .mailgun: "?limit=1000"
            case .sendgrid where group == nil: "?limit=500&offset=0"
            case .sendgrid, .postmark: ""
            }
        var count: Int = 0
        var pages: Set<[String]> = []
        while let current = query {
            let (entries, rest) = try page(current)
            let ends: [String] = [entries.first?.address ?? current, entries.last?.address ?? ""]
            guard pages.insert(ends).inserted else { throw malformed("it repeats a page") }
            count += entries.count
            for some in entries.pieces(of: 1_000) { try take(some) }
            query = nil
            if kind == .ses, let token = rest["NextToken"]?.string, !token.isEmpty {
                query = "?NextToken=\(QuellClient.escaped(token))&PageSize=1000"
            } else if kind == .sendgrid, group == nil, !entries.isEmpty {
                query = "?limit=500&offset=\(count)"
            } else if kind == .mailgun, !entries.isEmpty {
                // Only the query is used, so that the key is never sent to another host.
                guard let next = rest["paging"]?["next"]?.string,
                    let start = next.firstIndex(of: "?")
                else { throw malformed("a page has no link to the next one") }
                query = String(next[start...])
            }
        }
    }

    /// The spelling under which the provider compares an address.
    func spelling(_ address: String) -> String { kind == .ses ? address : address.lowercased() }

    /// The spellings that have an entry now, and whether each entry stops all mail.
    func lookUp(_ addresses: [String]) throws(Failure) -> [String: Bool] {
        guard group != nil, !addresses.isEmpty else {
            return try reread(addresses).mapValues(\.stopsAllMail)
        }
        let list: JSONValue = .array(addresses.map { .string($0) })
        let body: [UInt8] = Array("{\"recipient_emails\":\(list.text)}".utf8)
        let response = try retried("POST", server.path + "/search", body: body, accepting: [400])
        if response.status == 400 {
            // One invalid address must not hide the others.
            guard addresses.count > 1 else { return [:] }
            let half: Int = addresses.count / 2
            let first: [String: Bool] = try lookUp(Array(addresses[..<half]))
            let second: [String: Bool] = try lookUp(Array(addresses[half...]))
            return first.merging(second) { one, _ in one }
        }
        guard let found = response.json?.array else { throw malformed("a search returned no list") }
        return Dictionary(found.map { (spelling($0.string ?? ""), true) }) { one, _ in one }
    }

    /// The current entries of some addresses, by spelling.
    func reread(_ addresses: [String]) throws(Failure) -> [String: ListedEntry] {
        let wanted: Set<String> = Set(addresses.map(spelling))
        var found: [ListedEntry] = []
        if group == nil {
            for address in addresses { found += try entries(of: address, wanted) }
        } else if !wanted.isEmpty {
            // Only the listing of all groups has timestamps.
            found = try page("", only: wanted).entries
        }
        return Dictionary(found.map { (spelling($0.address), $0) }) { one, _ in one }
    }

    /// Deletes an entry; false if the provider refuses that.
    func delete(_ address: String) throws(Failure) -> Bool {
        // Without an address, Mailgun deletes the whole list.
        guard address.contains("@") else { return false }
        guard kind == .postmark else {
            let target: String = server.path + "/" + QuellClient.escaped(address)
            return try retried("DELETE", target, accepting: [400, 404]).status < 300
        }
        let body = Array(
            "{\"Suppressions\":[{\"EmailAddress\":\(JSONValue.string(address).text)}]}".utf8
        )
        let response = try retried("POST", server.path + "/delete", body: body)
        return response.json?["Suppressions"]?.array?.first?["Status"]?.string == "Deleted"
    }

    private func entries(of address: String, _ wanted: Set<String>) throws(Failure) -> [ListedEntry]
    {
        let escaped: String = QuellClient.escaped(address)
        // SendGrid also returns the longer addresses that begin with this one.
        if kind == .sendgrid { return try page("?email=" + escaped, only: wanted).entries }
        if kind == .postmark { return try page("?EmailAddress=" + escaped, only: wanted).entries }
        let response = try retried("GET", server.path + "/" + escaped, accepting: [400, 404])
        guard response.status < 300 else { return [] }
        guard let row = kind == .ses ? response.json?["SuppressedDestination"] : response.json,
            let entry = ListedEntry(row, of: self)
        else { throw malformed("an entry has no address or time") }
        return [entry]
    }

    private func page(
        _ query: String,
        only wanted: Set<String>? = nil
    ) throws(Failure) -> (entries: [ListedEntry], rest: JSONValue) {
        let base: Substring = server.path.prefix(
            upTo: server.path.firstRange(of: "/asm/")?.lowerBound ?? server.path.endIndex
        )
        let (path, member): (String, String?) =
            switch kind {
            case .ses: (server.path, "SuppressedDestinationSummaries")
            case .mailgun: (server.path, "items")
            case .postmark: (server.path + "/dump", "Suppressions")
            case .sendgrid where group == nil: ("\(base)/suppression/unsubscribes", nil)
            case .sendgrid: ("\(base)/asm/suppressions", nil)
            }
        var reader: ListingReader = ListingReader()
        var entries: [ListedEntry] = []
        var fault: String?
        func take(_ bytes: [UInt8]) -> Bool {
            let rows: [JSONValue]? = reader.rows(in: bytes)
            if rows == nil { fault = "it is not the expected JSON" }
            for row in rows ?? [] {
                let id: Int64? = group == nil ? nil : row["group_id"]?.integer
                if let id, id != group { continue }
                guard id == group, let entry = ListedEntry(row, of: self) else {
                    fault = "an entry has no address, time or group"
                    break
                }
                if wanted?.contains(spelling(entry.address)) != false { entries.append(entry) }
            }
            return fault == nil
        }
        // An address that the provider calls invalid is not on its list.
        let invalid: [Int] = wanted != nil && group == nil ? [400, 422] : []
        do throws(Failure) {
            let response = try retried("GET", path + query, accepting: invalid, streaming: take)
            if invalid.contains(response.status) { return ([], .null) }
        } catch { throw fault.map(malformed) ?? error }
        guard let rest = reader.rest else { throw malformed("it is cut off, or is not JSON") }
        let list: JSONValue? = if let member { rest[member] } else { rest }
        guard list == .array([]) else { throw malformed("it has no list of entries") }
        return (entries, rest)
    }

    private func retried(
        _ method: String,
        _ target: String,
        body: [UInt8] = [],
        accepting: [Int] = [],
        streaming take: (([UInt8]) -> Bool)? = nil
    ) throws(Failure) -> WebResponse {
        var tries: Int = 0
        while true {
            let response: WebResponse
            do throws(ClientError) {
                response = try send(method, target, body: body, streaming: take)
            } catch { throw Failure(.unreachable, "\(error)") }
            let status: Int = response.status
            if (200...299).contains(status) { return response }
            if accepting.contains(status), !response.isAboutToken { return response }
            let pause: TimeInterval = max(response.retrySeconds, 0.5 * Double(1 << tries))
            tries += 1
            guard Rejections.temporary.contains(status), tries < Self.triesCount,
                pause <= Self.longestWaitSeconds
            else {
                let advice: String =
                    [401, 403].contains(status)
                    ? "; --secret must be allowed to read and delete entries" : ""
                throw Failure(.unreachable, "\(kind) returned \(response.problem)\(advice)")
            }
            Thread.sleep(forTimeInterval: pause)
        }
    }

    private func malformed(_ why: String) -> Failure {
        Failure(.unreachable, "the listing of \(kind) is malformed: \(why)")
    }
}

extension Array {
    /// Consecutive pieces of at most this many elements.
    func pieces(of size: Int) -> some Sequence<[Element]> {
        stride(from: 0, to: count, by: size).lazy.map { Array(self[$0...].prefix(size)) }
    }
}
