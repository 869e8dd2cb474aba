// A scrub as the command line asks for it, and what it cannot vouch for.

import Foundation
import Storage

/// Takes what was deleted out of the files of a node that does not run.
public enum Scrubbing {
    /// Why it was not done.
    public struct Fault: Error {
        /// For the operator.
        public let description: String
    }

    /// Scrubs a data directory.
    ///
    /// - Returns: files that a start has once set aside; they are an operator's to delete.
    public static func run(directory: String) throws(Fault) -> [String] {
        do {
            try Store.scrub(directory: directory)
            return try FileManager.default.contentsOfDirectory(atPath: directory)
                .filter {
                    $0.contains(".log.") || $0.contains(".mdb.")
                        || $0.hasPrefix(SuspectDirectory.asidePrefix)
                }.sorted()
        } catch { throw Fault(description: "\(error)") }
    }
}
