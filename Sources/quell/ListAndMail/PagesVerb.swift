// `quell pages`: how the pages look that a tenant's recipients see.

import ArgumentParser
import Client
import ClientProof
import CommandSupport
import Foundation
import Node
import RecipientPages
import Wire

struct PagesVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pages",
        abstract: "Show or set the branding and text of a tenant's unsubscribe pages.",
        discussion: """
            Settings that you omit keep their values. Pass '' to clear a setting. Without options, \
            the command prints the current settings.

            EXAMPLE
              quell pages --name 'Acme Books' --color '#7a1f5c' --contact help@acme.example
              quell pages --logo logo.png --words words.json
            """
    )

    /// More than a node takes, which says how much that is.
    private static let fileBytes: Int = 32_768

    @Option(name: .long, help: "Sender name that recipients see.")
    var name: String?
    @Option(name: .long, help: "Logo, as a PNG or JPEG file of at most about 10 KiB.")
    var logo: String?
    @Option(name: .long, help: "Color of the primary button and of links, as #rrggbb.")
    var color: String?
    @Option(
        name: .long,
        help: "Support contact for recipients: an email address or an https:// URL."
    )
    var contact: String?
    @Option(name: .long, help: "https:// URL where a recipient can subscribe again.")
    var signupUrl: String?
    @Option(
        name: .long,
        help: "JSON file that maps the English sentences to your own text, per language."
    )
    var words: String?
    @Flag(name: .long, help: "Print the English sentences as a template for --words.")
    var sentences: Bool = false
    @OptionGroup var options: TenantOptions

    func run() throws {
        guard !sentences else {
            let lines: [String] = pageSentences.map { JSONValue.string($0).text }
                .map { "  \($0): \($0)" }
            return print("{\"en\": {\n\(lines.joined(separator: ",\n"))\n}}")
        }
        let tenant = try options.name()
        var texts: [(name: String, text: String)] = []
        if let name { texts.append(("name", name)) }
        if let color { texts.append(("color", color)) }
        if let contact { texts.append(("contact", contact)) }
        if let signupUrl { texts.append(("signup_url", signupUrl)) }
        if let logo { texts.append(("logo", logo.isEmpty ? "" : try PagesVerb.url(of: logo))) }
        var phrases: [UInt8]?
        if words == "" {
            texts.append(("words", ""))
        } else if let words {
            phrases = Array(try Files.text(words, limitBytes: PagesVerb.fileBytes).utf8)
        }
        guard !texts.isEmpty || phrases != nil else {
            let pages = try options.register.call { client throws(ClientError) in
                try client.pages(tenant: tenant)
            }
            guard Terminal.isInteractive, !options.register.json else { return print(pages) }
            return PagesVerb.show(pages, of: tenant)
        }
        let done = try options.register.call { client throws(ClientError) in
            try client.setPages(tenant: tenant, texts: texts, words: phrases)
        }
        options.register.say(done, "updated the unsubscribe pages of \(tenant)")
        for key in PagesVerb.strangers(in: phrases ?? []) {
            let quoted: String = JSONValue.string(key).text
            note("\(quoted) is on no unsubscribe page; see `quell pages --sentences`")
        }
    }

    /// Prints the JSON of a tenant's page settings as a table.
    private static func show(_ pages: String, of tenant: String) {
        let settings = try? JSONSerialization.jsonObject(with: Data(pages.utf8)) as? [String: Any]
        var table: Table = Table(
            ["Setting", "Value"],
            empty: "\(tenant) uses the default unsubscribe pages; see `quell pages --help`"
        )
        for (name, value) in (settings ?? [:]).sorted(by: { $0.key < $1.key }) {
            let languages: [String]? = (value as? [String: Any])?.keys.sorted()
            let text: String =
                languages.map { "own sentences in " + $0.joined(separator: ", ") } ?? "\(value)"
            table.add([name, name == "logo" ? "an image (--json prints it)" : text])
        }
        table.write()
    }

    /// Keys that no sentence has; the page of a deployed function may, so they are not refused.
    private static func strangers(in file: [UInt8]) -> [String] {
        let words: [String: [String: String]]
        do {
            words = try JSONDecoder().decode([String: [String: String]].self, from: Data(file))
        } catch { return [] }
        let known: [String] = pageSentences + formerPageSentences
        return Set(words.values.flatMap(\.keys)).sorted().filter { key in
            !known.contains { sentence in
                // An earlier release split sentences at a placeholder; such parts still apply.
                let parts = sentence.split { "{}".contains($0) }
                    .map { $0.trimmingCharacters(in: .whitespaces) }
                return ([sentence] + parts).contains {
                    ". \($0) ".contains(". \(key) ") || ". \($0)".contains(". \(key).")
                }
            }
        }
    }

    private static func url(of path: String) throws(Failure) -> String {
        let bytes = try Files.read(path, limitBytes: fileBytes)
        let type: String = bytes.first == 0xFF ? "jpeg" : "png"
        return "data:image/\(type);base64,\(Data(bytes).base64EncodedString())"
    }
}
