// Prints for each address on its command line whether a message may be sent to it.

import Foundation
import QuellClient

let variables = ProcessInfo.processInfo.environment
let nodes = variables["QUELL_NODES", default: ""].split(separator: " ").map(String.init)
let quell = try Quell(nodes: nodes, key: variables["QUELL_KEY", default: ""])
let people = Array(CommandLine.arguments.dropFirst())

for answer in quell.check(people, stream: "marketing", topic: "news") {
    switch answer.next {
    case .send: print("send")
    case .drop: print("drop")
    case .keep: print("keep")  // Ask again later.
    }
}
