// MIME, by GMime: a parser of our own would be the second one to err (decision 0023).
//
// Bytes of strangers go through a large C library here, so a node calls this in a process of its
// own, never on a thread with something to lose.

internal import CGMime

/// Why a mail cannot be read.
public enum MailError: Error, Equatable {
    /// The library is not there, or not as it should be; in its own words.
    case library(String)
}

/// Reads the MIME of mails.
public enum LetterReader {
    /// Opens the library; once, before `read`.
    public static func open() throws(MailError) {
        guard let why = unsafe quell_mail_open() else { return }
        throw .library(unsafe String(cString: why))
    }

    /// From now on this process opens no file and no socket: a mail may take it over.
    public static func confine() { quell_mail_confine() }

    /// Takes a mail apart; nil where it is none.
    ///
    /// A mail that ends too early gives what there is of it.
    public static func read(_ bytes: [UInt8]) -> Letter? {
        let collector = Collector()
        let isRead = withExtendedLifetime(collector) {
            unsafe quell_mail_read(
                bytes,
                bytes.count,
                Int32(Limits.partsCount),
                { context, kind, depth, name, bytes, count in
                    guard let context = unsafe context, let name = unsafe name,
                        let bytes = unsafe bytes
                    else { return }
                    let kept = min(count, Limits.textBytes)
                    unsafe Unmanaged<Collector>.fromOpaque(context).takeUnretainedValue().take(
                        kind: Int(kind),
                        isQuoted: depth > 0,
                        String(cString: name).lowercased(),
                        Array(UnsafeBufferPointer(start: bytes, count: kept))
                    )
                },
                Unmanaged.passUnretained(collector).toOpaque()
            )
        }
        return isRead == 0 ? nil : collector.letter
    }
}

/// Puts together what the library tells.
private final class Collector {
    /// How an encoded word of RFC 2047 begins.
    private static let encodedWord: [UInt8] = Array("=?".utf8)

    var letter = Letter()

    /// Adds headers that GMime has passed on as text, and so has not decoded.
    private func quote(_ fields: [LetterField]) {
        for var field in fields.prefix(Limits.fieldsCount) {
            if field.value.place(of: Collector.encodedWord) != nil {
                // A byte of another character set takes up to three in UTF-8.
                let room: Int = 3 * field.value.count
                var plain: [UInt8] = Array(repeating: 0, count: room)
                let value: String = String(decoding: field.value, as: UTF8.self)
                let count: Int = unsafe quell_mail_decode(value, &plain, room)
                field.value = Array(plain.prefix(count))
            }
            letter.quotedFields.append(field)
        }
    }

    func take(kind: Int, isQuoted: Bool, _ name: String, _ bytes: [UInt8]) {
        switch kind {
        case Int(QUELL_MAIL_FIELD):
            let field = LetterField(name: name, value: bytes)
            if isQuoted {
                if letter.quotedFields.count < Limits.fieldsCount {
                    letter.quotedFields.append(field)
                }
            } else if letter.fields.count < Limits.fieldsCount {
                letter.fields.append(field)
            }
        case Int(QUELL_MAIL_AUTHOR): if !isQuoted { letter.author = bytes }
        default:
            if name == "text/rfc822-headers" || name == "message/global-headers" {
                quote(Array(LetterField.blocks(bytes).joined()))
                return
            }
            // A report may also quote the headers in its text, where only a plain link is found.
            if bytes.place(of: Collector.encodedWord) != nil {
                quote(
                    LetterField.blocks(bytes).joined().filter {
                        $0.name == "list-unsubscribe"
                            && $0.value.place(of: Collector.encodedWord) != nil
                    }
                )
            }
            if !isQuoted {
                letter.parts.append(LetterPart(type: name, text: bytes))
            } else if !bytes.isEmpty {
                letter.quotedTexts.append(bytes)
                if LetterPart(type: name, text: []).isDeliveryReport {
                    letter.quotedReports.append(bytes)
                }
            }
        }
    }
}
