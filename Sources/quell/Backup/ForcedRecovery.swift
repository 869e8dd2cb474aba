// `quell recover --from NAME`: what is kept, what may be lost, and words that rule the absent out.

import ArgumentParser
import Client
import CommandSupport
import Foundation

/// One voter that goes on after a majority is gone for good.
struct ForcedRecovery {
    let name: String
    /// Who is gone, as a script says it; nil: a person is asked.
    let lost: String?
    let options: RegisterOptions

    func run() throws {
        let client = try node()
        let state = try asking { () throws(ClientError) in try client.recovery() }
        var names = words(lost ?? "")
        if lost == nil, let lost = state.lost {
            guard lost.waitSeconds == 0 else {
                let listed = lost.names.joined(separator: ",")
                throw Failure(
                    .passing,
                    "\(listed): not offline for long enough; try again in \(lost.waitSeconds) s. "
                        + "A voter that returned now would resume with the old set of voters."
                )
            }
            say(lost)
            names = words(readLine() ?? "")
            guard !names.isEmpty else {
                throw Failure(
                    .usage,
                    "nothing was changed; type the names of the lost voters, or pass --lost"
                )
            }
        }
        // Where a majority is there the node says so, whoever is named.
        let done = try asking { () throws(ClientError) in
            try client.goOn(from: name, without: names.isEmpty ? [name] : names)
        }
        options.say(
            done,
            "\(name) is now the only voter. It accepts opt-outs, but no check returns "
                + "allow yet.\nNext: import the missing opt-outs from your email provider, and "
                + "run `quell recover accept`."
        )
    }

    private func words(_ text: String) -> [String] {
        text.split { $0 == "," || $0.isWhitespace }.map(String.init)
    }

    private func say(_ lost: LostVoters) {
        let names = lost.names.joined(separator: ",")
        print("kept: every opt-out acknowledged before \(lost.wholeUntil ?? "an unknown moment")")
        print("may be lost: later opt-outs that were stored only on \(names)")
        if lost.missingCount > 0 {
            print("known to be missing: " + Terminal.count(lost.missingCount, "write"))
        }
        print("\(names) will never vote again; if such a node returns, its data is merged")
        print("To confirm, type the names of the permanently lost voters: \(names)")
    }

    /// The node itself, as no other can answer for it.
    private func node() throws -> QuellClient {
        let doors = try options.target.adminDoors()
        var missed: [String] = []
        for address in doors.addresses {
            do throws(ClientError) {
                let client = try QuellClient(address: address, key: doors.key)
                if try client.status().name == name { return client }
            } catch {
                guard case .unreachable(let why) = error else { throw Failure(error) }
                missed.append(why)
            }
        }
        let hint = missed.isEmpty ? "" : " (not reached: \(missed.joined(separator: "; ")))"
        throw Failure(.unreachable, "no node called \(name) responds\(hint)")
    }

    private func asking<R>(_ body: () throws(ClientError) -> R) throws(Failure) -> R {
        do throws(ClientError) { return try body() } catch { throw Failure(error) }
    }
}
