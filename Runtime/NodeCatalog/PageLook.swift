// How a tenant's pages look: what an admin may set, and what is refused.
//
//     {"name","logo","color","contact","signup_url",
//      "words":{"LANGUAGE":{"English words":"theirs"}}}
//
// Nothing of it is ever markup. Texts are escaped where they are put; a colour, a logo and a
// contact stand in attributes, and have forms that leave no room for anything else.

import Foundation
package import NodeAPI
import Suppression
package import Wire

/// The settings of one tenant's pages.
package final class PageLook: Sendable {
    /// English words of a page, and what stands in their place.
    package typealias Phrase = (english: [UInt8], own: [UInt8])

    /// What people call the sender.
    package let name: [UInt8]?
    /// A `data:` URL of a PNG or a JPEG.
    package let logo: [UInt8]?
    /// The brand's colour, and what is readable as a link on a light and on a dark page.
    package let color: (own: BrandColor, light: BrandColor, dark: BrandColor)?
    /// An address, or a URL.
    package let contact: [UInt8]?
    /// Where a recipient can sign up again.
    package let signUpURL: [UInt8]?
    /// By `LanguageTag.key`, the longest first.
    package let words: [String: [Phrase]]

    /// Reads settings, and says what is wrong with them.
    package init(_ json: JSONValue) throws(Refused) {
        guard let members = json.members else {
            throw Refused(.badRequest, "`pages` must be an object.")
        }
        let known: [String] = ["name", "logo", "color", "contact", "signup_url", "words"]
        guard members.allSatisfy({ known.contains($0.name) }) else {
            throw Refused(
                .unprocessable,
                "`pages` accepts only name, logo, color, contact, signup_url and words."
            )
        }
        name = try PageLook.text(json, "name", "have 1 to 64 bytes and no control characters") {
            (1...64).contains($0.count) && $0.allSatisfy { $0 >= 0x20 && $0 != 0x7F }
        }
        logo = try PageLook.text(json, "logo", "be a whole PNG or JPEG, as a data: URL") {
            PageLook.isLogo($0)
        }
        let brand: BrandColor? = try PageLook.text(json, "color", "be #rrggbb") {
            BrandColor($0) != nil
        }.flatMap(BrandColor.init)
        color = brand.map { ($0, $0.readable(on: .lightGround), $0.readable(on: .darkGround)) }
        signUpURL = try PageLook.text(json, "signup_url", "be an https:// URL of up to 254 bytes") {
            $0.starts(with: "https://".utf8) && PageLook.isContact($0)
        }
        contact = try PageLook.text(json, "contact", "be an e-mail address or an https:// URL") {
            PageLook.isContact($0)
        }
        words = try PageLook.phrases(json["words"] ?? .object([JSONMember]()))
    }

    /// What a register has; nil for what this release would not have written.
    package static func kept(_ bytes: [UInt8]) -> PageLook? {
        do { return try PageLook(try JSONValue(parsing: bytes)) } catch { return nil }
    }

    private static func text(
        _ json: JSONValue,
        _ name: String,
        _ rule: String,
        _ isGood: ([UInt8]) -> Bool
    ) throws(Refused) -> [UInt8]? {
        guard let member = json[name], !member.isNull else { return nil }
        guard let text = member.string, isGood(Array(text.utf8)) else {
            throw Refused(.unprocessable, "`\(name)` must \(rule).")
        }
        return Array(text.utf8)
    }

    private static func phrases(_ json: JSONValue) throws(Refused) -> [String: [Phrase]] {
        let wrong = Refused(
            .unprocessable,
            "`words` must be like {\"de\":{\"Unsubscribe\":\"Abmelden\"}}: language tags such as "
                + "de or pt-BR, each given once, and texts that are not empty."
        )
        guard let languages = json.members else { throw wrong }
        var words: [String: [Phrase]] = [:]
        for language in languages {
            guard let tag = LanguageTag.key(language.name), words[tag] == nil,
                let pairs = language.value.members
            else { throw wrong }
            var all: [Phrase] = []
            for pair in pairs {
                guard let own = pair.value.string, !own.isEmpty, !pair.name.isEmpty else {
                    throw wrong
                }
                for place in ["{sender}", "{list}", "{date}"]
                where own.contains(place) && !pair.name.contains(place) {
                    throw Refused(
                        .unprocessable,
                        "A translation in `words` has \(place), and its English sentence has not."
                    )
                }
                all.append((Array(pair.name.utf8), Array(own.utf8)))
            }
            words[tag] = all.sorted { $0.english.count > $1.english.count }
        }
        return words
    }

    private static func isPlain(_ byte: UInt8, or signs: String) -> Bool {
        (0x30...0x39).contains(byte) || (0x61...0x7A).contains(byte.lowercasedASCII)
            || signs.utf8.contains(byte)
    }

    /// No SVG, which is a document of its own.
    private static func isLogo(_ text: [UInt8]) -> Bool {
        let kinds: [(start: String, end: [UInt8])] = [
            ("data:image/png;base64,iVBORw0KGg", Array("IEND".utf8)),
            ("data:image/jpeg;base64,/9j/", [0xFF, 0xD9]),
        ]
        let coded: ArraySlice<UInt8> = text.drop { $0 != UInt8(ascii: ",") }.dropFirst()
        guard coded.allSatisfy({ isPlain($0, or: "+/=") }),
            let image = Data(base64Encoded: Data(coded))
        else { return false }
        guard let kind = kinds.first(where: { text.starts(with: $0.start.utf8) }) else {
            return false
        }
        // One that was cut off lacks its end. A starting node checks every logo, so the search
        // begins where the marker usually is.
        let bytes: [UInt8] = Array(image)
        return bytes.indices.reversed().contains { bytes[$0...].starts(with: kind.end) }
    }

    private static func isContact(_ text: [UInt8]) -> Bool {
        guard text.count <= 254 else { return false }
        if text.starts(with: "https://".utf8) {
            return text.count > 8 && text.allSatisfy { isPlain($0, or: "-._~:/?#=&%+") }
        }
        let parts = text.split(separator: UInt8(ascii: "@"), omittingEmptySubsequences: false)
        return parts.count == 2
            && parts.allSatisfy { !$0.isEmpty && $0.allSatisfy { isPlain($0, or: "-._+") } }
    }
}
