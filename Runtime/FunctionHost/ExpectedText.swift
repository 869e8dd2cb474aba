// Compares a response's body with the text that a fixture expects, which editors and Git alter.

import FunctionKit

extension [UInt8] {
    /// These bytes without the spaces, tabs and line ends at their end.
    package var withoutTrailingSpace: [UInt8] {
        let blanks: [UInt8] = [0x09, 0x0a, 0x0d, 0x20]
        return Array(self[..<(lastIndex { !blanks.contains($0) }.map { $0 + 1 } ?? 0)])
    }

    /// Whether two bodies differ at most in the style of line ends, and in space at their end.
    func isSameText(as other: [UInt8]) -> Bool {
        let (crlf, lf): ([UInt8], [UInt8]) = ([0x0d, 0x0a], [0x0a])
        return self == other
            || withoutTrailingSpace.replacing(crlf, with: lf)
                == other.withoutTrailingSpace.replacing(crlf, with: lf)
    }
}

extension Guest {
    /// The response to a fixture that has passed, if the fixture spells a body differently.
    func respelled(_ expected: [UInt8], by response: [UInt8]) -> [UInt8]? {
        guard !expected.isEmpty, bodies(of: expected) != bodies(of: response) else { return nil }
        return response
    }

    private func bodies(of response: [UInt8]) -> [[UInt8]]? {
        switch version.spec.kind {
        case .check: nil
        case .forward: try? OutboundRequest.decoded(response).map(\.body)
        case .http, .link: try? [Abi.decodeResponse(response.span).response.body]
        }
    }
}
