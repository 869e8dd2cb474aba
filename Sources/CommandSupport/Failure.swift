// How the command line fails: one line on standard error that names cause and fix, and an exit
// code.

import Foundation
package import Wire

/// Exit codes (DESIGN 10.1).
package enum FailureCode: Int32 {
    case no = 1
    case unknown = 2
    case usage = 64
    case rejectedRows = 65
    case unreachable = 69
    case `internal` = 70
    /// The same start may succeed later; EX_TEMPFAIL of sysexits.h.
    case passing = 75
    case notPermitted = 77
    case configuration = 78
}

/// A command that cannot do what was asked.
package struct Failure: Error, CustomStringConvertible {
    package let code: FailureCode
    package let description: String
    /// The code of the node's error, if it has one.
    package var errorCode: ErrorCode?

    package init(_ code: FailureCode, _ line: String) {
        self.code = code
        description = line
    }
}

/// Ends the process with a code that is an answer, not a failure.
package func finish(_ code: FailureCode) -> Never {
    fflush(nil)
    Foundation.exit(code.rawValue)
}
