// A line of the feed, as far as a destination must understand it.

import Foundation

/// What holds for one mark.
struct FeedLine: Decodable {
    let person: String
    /// Nil for one that was deleted.
    let stream: String?
    let topic: String?
    let reason: String
    let suppressed: Bool
    let source: String?

    init(_ bytes: [UInt8]) throws {
        self = try JSONDecoder().decode(FeedLine.self, from: Data(bytes))
    }
}
