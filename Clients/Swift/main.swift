// Reads addresses, many on a line, and prints for each whether a message may be sent to it.

import Foundation
import QuellClient

func words(_ text: String?) -> [String] { (text ?? "").split(separator: " ").map(String.init) }
let env = ProcessInfo.processInfo.environment
let cache = env["QUELL_CACHE"].map { Cache(nodes: words($0)) }
let (nodes, tls) = (words(env["QUELL_NODES"]), TLS(caFile: env["QUELL_CA_FILE"]))
let quell = try Quell(nodes: nodes, key: env["QUELL_KEY"] ?? "", cache: cache, tls: tls)

while let line = readLine() {
    var said = ""
    for answer in quell.check(words(line), stream: "marketing", topic: "news") {
        switch answer.next {
        case .send: said += "send"
        case .drop: said += "drop"
        case .keep(let until): said += until == nil ? "unknown" : "later"
        }
        said += " \(answer.address)\n"
    }
    FileHandle.standardOutput.write(Data(said.utf8))
}
