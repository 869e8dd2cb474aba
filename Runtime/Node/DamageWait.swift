// `damaged_data_action: wait`: keeps the process of a node with damaged data alive.
//
// Kubernetes restarts a container whatever its exit code, and runs commands only in a live one.

import Foundation
import Glibc
import Storage

extension Node {
    /// Returns once `quell recover set-aside` has finished; holds no port and no lock meanwhile.
    static func waitUntilSetAside(_ directory: String, cause: String) {
        // The first process of a container ignores signals that have no handler.
        for number in [SIGTERM, SIGINT] { _ = signal(number) { _ in _exit(0) } }
        let line: String = "quell: waiting for an operator: \(cause)\n"
        try? FileHandle.standardError.write(contentsOf: Data(line.utf8))
        let names: [String] = ["log.mdb", "state.mdb", SuspectDirectory.asidePrefix + "part"]
        var hasFiles: Bool = true
        while hasFiles {
            hasFiles = names.contains {
                FileManager.default.fileExists(atPath: "\(directory)/\($0)")
            }
            // Also after the last check, because this process's exit kills that command.
            sleep(1)
        }
    }
}
