// `quell leave` and `quell evict`: how a member goes for good.

import ArgumentParser
import Client
import CommandSupport
import Foundation

struct Leave: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "leave",
        abstract: "Remove a running node from the cluster and shut it down.",
        discussion: """
            You can send the command to any member. Replace or remove a voter with `quell voters` \
            first. If some of the node's writes have not reached a majority of voters, the node \
            stays and reports how many.

            EXAMPLE
              quell leave n4
            """
    )
    @Argument(help: "Name of the node.")
    var name: String
    @OptionGroup var options: RegisterOptions
    @OptionGroup var confirmation: Confirmation

    func run() throws {
        try confirmation.require(
            "This will permanently remove the node \(name) from the cluster, and shut it down.",
            on: options.target
        )
        let doors: Endpoints = try options.target.adminDoors()
        var others: [QuellClient] = []
        var missed: String = "no configured node is a member of the cluster"
        for address in doors.addresses {
            do throws(ClientError) {
                let client = try QuellClient(address: address, key: doors.key)
                let status: NodeStatus = try client.status()
                if status.isEvicted || status.isCache { continue }
                if status.name == name { return options.say(try client.leave(), left) }
                others.append(client)
            } catch {
                guard case .unreachable(let why) = error else { throw Failure(error) }
                missed = "\(why); is the node running?"
            }
        }
        for client in others {
            do throws(ClientError) {
                return options.say(try client.leave(name), left)
            } catch {
                switch error {
                case .unreachable(let why): missed = "\(why); is the node running?"
                case .refused(404, _, _):
                    missed = "no member is called \(name); see `quell members`"
                default: throw Failure(error)
                }
            }
        }
        throw Failure(.unreachable, missed)
    }

    private var left: String { "\(name) has left" }
}

struct Evict: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "evict",
        abstract: "Permanently remove a lost node, such as one whose disk failed.",
        discussion: """
            Reports how many of the node's writes are not known to be on a majority of voters. \
            Replace or remove a voter with `quell voters` first. An evicted node ID can never \
            rejoin; starting with an empty data directory creates a new ID. If the node starts \
            again with its old disk, it only hands over the suppressions that the cluster lacks.

            EXAMPLE
              quell evict n4
            """
    )
    @Argument(help: "Name of the node, or its ID as 16 hexadecimal digits.")
    var name: String
    @OptionGroup var options: RegisterOptions
    @OptionGroup var confirmation: Confirmation

    func run() throws {
        try confirmation.require(
            "This will permanently remove the node \(name). It can rejoin only with an empty disk.",
            on: options.target
        )
        let isID = name.count == 16 && name.allSatisfy(\.isHexDigit)
        let done = try options.call { client throws(ClientError) in
            try client.evict(name, isID: isID)
        }
        let owed = done.owed > 0 ? "; \(done.owed) of its writes may be nowhere else" : ""
        options.say(done.changed, "\(name) is evicted\(owed)")
    }
}
