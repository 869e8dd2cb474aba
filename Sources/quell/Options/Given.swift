// Keys and addresses without the command line, which the process list shows and the shell
// remembers.
//
//     addresses    `-` for standard input, `--file FILE`: one a line
//     keys         `-` for standard input, `@FILE`, or the text in a variable
//
// An address has no `@FILE`: scripts pass on what strangers have typed, and `@/etc/passwd` would
// print it. What came from elsewhere is not repeated on the terminal, whose words end up in logs:
// an address is called by its line there.

import ArgumentParser
import CommandSupport
import Foundation
import Node
import NodeConfig
import TextFiles

/// An address, and how to speak of it.
struct GivenAddress {
    let text: String
    /// The text where it stood on the command line, else its line.
    let name: String
    /// The text is a domain, given with --domain.
    var isDomain: Bool = false
}

/// The addresses of a verb about records, or a domain.
struct SubjectArgument: ParsableArguments {
    @Argument(help: "Recipient address; - reads addresses from standard input, one per line.")
    var address: String?
    @Option(name: .long, help: Given.fileHelp) var file: String?
    @Option(name: .long, help: "Domain of a domain rule, instead of an address.")
    var domain: String?

    private var words: [String] { address.map { [$0] } ?? [] }

    func validate() throws {
        guard domain != nil else { return try Given.validate(words, file: file) }
        guard address == nil, file == nil else {
            throw ValidationError("Pass an address or --domain DOMAIN, not both.")
        }
    }

    func all() throws(Failure) -> [GivenAddress] {
        guard let domain else { return try Given.addresses(words, file: file) }
        return [GivenAddress(text: domain, name: "the domain \(domain)", isDomain: true)]
    }

    func one() throws(Failure) -> GivenAddress { try Given.only(all()) }
}

/// The address of a verb about one person, or a file of them.
struct AddressArgument: ParsableArguments {
    @Argument(help: "Recipient address; - reads addresses from standard input, one per line.")
    var address: String?
    @Option(name: .long, help: Given.fileHelp) var file: String?

    private var words: [String] { address.map { [$0] } ?? [] }

    func validate() throws { try Given.validate(words, file: file) }

    func all() throws(Failure) -> [GivenAddress] { try Given.addresses(words, file: file) }

    func one() throws(Failure) -> GivenAddress { try Given.only(all()) }
}

enum Given {
    static func only(_ found: [GivenAddress]) throws(Failure) -> GivenAddress {
        guard found.count == 1 else {
            throw Failure(.usage, "this command takes one address, not \(found.count)")
        }
        return found[0]
    }

    static let fileHelp: ArgumentHelp = "Read addresses from this file, one per line."

    /// Addresses come from one place.
    static func validate(_ words: [String], file: String?) throws {
        guard words.isEmpty != (file == nil) else {
            throw ValidationError("Pass an address, or --file FILE.")
        }
    }

    /// The addresses behind the words of a command line, in order, or those of a file.
    static func addresses(
        _ words: [String],
        file: String?
    ) throws(Failure) -> [GivenAddress] {
        if let file {
            let list: ListFile = try ListFile(file)
            defer { withExtendedLifetime(list) {} }
            return try addresses(in: list.path, named: file)
        }
        var found: [GivenAddress] = []
        for word in words {
            if word == "-" {
                found += try addresses(in: word, named: "standard input")
            } else {
                found.append(GivenAddress(text: word, name: word))
            }
        }
        return found
    }

    private static func addresses(
        in path: String,
        named place: String
    ) throws(Failure) -> [GivenAddress] {
        let lines: [Substring] = try Files.text(path, limitBytes: .max)
            .split(omittingEmptySubsequences: false) { $0 == "\n" || $0 == "\r\n" || $0 == "\r" }
        let found = lines.enumerated().filter { !$0.element.allSatisfy(\.isWhitespace) }.map {
            GivenAddress(text: String($0.element), name: "the address in line \($0.offset + 1)")
        }
        guard !found.isEmpty else {
            throw Failure(.usage, "\(place) contains no address; write one per line")
        }
        return found
    }

    /// The text of a key that a variable holds or points to.
    static func key(_ value: String, in variable: String) throws(Failure) -> String {
        guard value == "-" || value.hasPrefix("@") else { return value }
        return String(decoding: try keyFile(value, in: variable), as: UTF8.self)
    }

    /// Read once, because a command may look up its cluster several times.
    private static let standardInputKey: Result<[UInt8], TextFileError> = Result {
        () throws(TextFileError) -> [UInt8] in try KeyFile.text("-")
    }

    /// The bytes of a key's file; no error repeats a key that was given in the place of its file.
    static func keyFile(_ word: String, in place: String) throws(Failure) -> [UInt8] {
        let path = KeyFile.path(word)
        do throws(TextFileError) {
            return try word == "-" ? standardInputKey.get() : KeyFile.text(path)
        } catch {
            let cause: String =
                error == .notText
                ? "is \(error)" : "contains no readable key; pass the path of the key file"
            throw Failure(.configuration, "\(place): \(KeyFile.spoken(path)) \(cause)")
        }
    }

    /// A line for the terminal without the keys that somebody has typed into it.
    static func withoutKeys(_ line: String) -> String {
        line.replacing(/q[akr]_[A-Za-z0-9_-]+/) { "\($0.output.prefix(3))..." }
    }
}
