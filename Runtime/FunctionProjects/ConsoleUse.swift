// Finds where a script logs, so that the build can warn of lines that no node would keep.

import Foundation
import FunctionHost

/// Searches a bundle for uses of `console`.
enum ConsoleUse {
    // Comments come first, so that a call inside one does not match by itself. A minified bundle
    // has none, and its `//` is part of a URL or a pattern.
    private static let pattern: String =
        #"(?m)(?:^|[ \t])//.{0,200}$|^[ \t]*/?\*.*"#
        + #"|(?<![\w$])(console)\??\.(?:debug|log|info|warn|error)\b"#

    /// The file and line of the first use outside `node_modules`, such as `src/index.ts:4`.
    static func first(in bundle: [UInt8]) -> String? {
        let (code, lines): (ArraySlice<UInt8>, SourceLines) = SourceLines.split(bundle)
        let text: String = String(decoding: code, as: UTF8.self)
        let source: NSString = NSString(string: text)
        let matches: [NSTextCheckingResult]? = try? NSRegularExpression(pattern: pattern)
            .matches(in: text, range: NSRange(location: 0, length: source.length))
        for match in matches ?? [] where match.range(at: 1).length > 0 {
            let start: [UInt8] = Array(source.substring(to: match.range.location + 2).utf8)
            let position: String = lines.position(after: start[...])
            if BundleInputs.package(of: position) == nil { return position }
        }
        return nil
    }
}
