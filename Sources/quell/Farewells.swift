// `quell leave` and `quell evict`: how a member goes for good.

import ArgumentParser
import Client
import Foundation

struct Leave: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Remove a running node from the cluster and shut it down.",
        discussion: """
            Replace or remove a voter with `quell voters` first. If some of the node's writes have \
            not reached a majority of voters, the node stays and reports how many.

            EXAMPLE
              quell leave n4
            """
    )
    @Argument(help: "Name of the node.")
    var name: String
    @OptionGroup var options: RegisterOptions

    func run() throws {
        let doors = try options.target.adminDoors()
        var missed: String?
        var state: String?
        for address in doors.addresses {
            do throws(ClientError) {
                let client = try QuellClient(address: address, key: doors.key)
                guard try client.status().name == name else {
                    let rows = try client.members().rows
                    state = rows.first { $0.name == name }?.state ?? state
                    continue
                }
                let done = try client.leave()
                return options.say(done, "\(name) has left")
            } catch {
                guard case .unreachable(let why) = error else { throw Failure(error) }
                missed = why
            }
        }
        if state == "alive" {
            throw Failure(
                .unreachable,
                "\(name) is alive, but its admin address is unknown; add it to QUELL_ADMIN_URL"
            )
        }
        let hint = missed.map { " (not reached: \($0))" } ?? ""
        throw Failure(
            .unreachable,
            "no node called \(name) responds\(hint); use `quell evict` for a node that is down"
        )
    }
}

struct Evict: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Permanently remove a lost node, such as one whose disk failed.",
        discussion: """
            Reports how many of the node's writes are not known to be on a majority of voters. \
            Replace or remove a voter with `quell voters` first. An evicted node ID can never \
            rejoin; starting with an empty data directory creates a new ID.

            EXAMPLE
              quell evict n4
            """
    )
    @Argument(help: "Name of the node, or its ID as 16 hexadecimal digits.")
    var name: String
    @OptionGroup var options: RegisterOptions

    func run() throws {
        let isID = name.count == 16 && name.allSatisfy(\.isHexDigit)
        let done = try options.call { client throws(ClientError) in
            try client.evict(name, isID: isID)
        }
        let owed = done.owed > 0 ? "; \(done.owed) of its writes may be nowhere else" : ""
        options.say(done.changed, "\(name) is evicted\(owed)")
    }
}
