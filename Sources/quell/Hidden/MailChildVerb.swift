// What a node runs itself for: the MIME of mails that it takes over LMTP.
//
// Hidden: no person has a use for it. The work is done in Runtime/InboundMail/MailChild.swift.

import ArgumentParser
import CommandSupport
import InboundMail

struct MailChildVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mail-child",
        abstract: "Read mails for a node in a process of its own.",
        discussion: "EXAMPLE\n  quell mail-child",
        shouldDisplay: false
    )

    func run() throws {
        if let why = MailWork.run() { throw Failure(.internal, why) }
    }
}
