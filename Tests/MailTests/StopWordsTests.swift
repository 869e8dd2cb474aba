// The ways in which people ask to be left alone, and what only sounds like it.

import Testing

@testable import Mail

@Suite struct StopWordsTests {
    @Test(
        "a plain request counts, also a misspelled one",
        arguments: [
            "Stop writing to me", "I would like to be unsubscribed.", "Do not email me again",
            "unsubcribe", "Don’t contact me!", "No more e-mails, please",
            "I no longer wish to receive this", "Please remove my email address", "STOP NOW",
            "Unsubscribe me, you do not have my permission", "You're spamming, unsubscribe me",
            "These emails never stop, unsubscribe me", "Unsubscribe me but don't delete my account",
        ]
    )
    func requests(_ line: String) { #expect(StopWords.isStop(text: Array(line.utf8))) }

    @Test(
        "its opposite does not",
        arguments: [
            "Please don't stop sending these", "Never stop writing to me!", "Do not remove me",
            "I don't want to be unsubscribed", "You never email me", "Stop writing bugs",
        ]
    )
    func others(_ line: String) { #expect(!StopWords.isStop(text: Array(line.utf8))) }
}
