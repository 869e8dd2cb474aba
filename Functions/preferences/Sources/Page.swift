// The pages around a choice. Forms post to the page's own address, so the token stands nowhere.
//
// Every control has a label or a text of its own, every group a legend or a heading, results are a
// `role=status` and a choice that could not be taken an `alert`; no script, and no time limit on
// choosing.

import FunctionKit

struct Page {
    let words: Words
    let claims: TokenClaims
    let topics: [TopicChoice]
    let state: PageState

    private var names: Names { Names(sender: claims.tenantName, list: claims.streamName) }
    /// Whether the link is for all mail of the sender.
    private var isWhole: Bool { claims.streamName.isEmpty }

    /// What there is to choose.
    ///
    /// - Parameter isRepeat: the person pressed the button for topics, and nothing was to change.
    func choices(isRepeat: Bool) -> Response {
        choices(after: isRepeat ? notice("alert", .unchanged) : [])
    }

    /// The page of a manage link, which shows the resulting state below each result.
    func managed(_ outcome: Outcome, isPost: Bool) -> Response {
        switch outcome {
        case .chosen: choices(after: notice("status", .done) + undoForm())
        case .undone: choices(after: notice("status", .undone))
        case .undoRefused: choices(after: notice("alert", .tooLate))
        default: choices(isRepeat: isPost)
        }
    }

    private func choices(after result: [UInt8]) -> Response {
        var out: [UInt8] = result
        out.append(contentsOf: words.paragraph(.intro, names))
        if claims.topicName.isEmpty { out.append(descriptionOf: state.link, in: "p") }
        appendState(into: &out)
        if !isWhole && !topics.isEmpty { appendTopics(into: &out) }
        appendSignUp(into: &out)
        if !state.hasNoPause, !isAllStopped {
            appendHeading(.pauseTitle, into: &out)
            out.append(contentsOf: words.paragraph(isWhole ? .pauseSender : .pauseList, names))
            appendForm("pause", .pauseButton, into: &out)
        }
        appendHeading(.allTitle, into: &out)
        appendForm("all", .allButton, into: &out)
        if !state.isManaged { out.append(contentsOf: note(.forwarded)) }
        return words.page(200, .title, out)
    }

    private var isAllStopped: Bool { state.isAllStopped && !state.hasNoPause }

    /// What holds for the recipient besides single topics.
    private func appendState(into out: inout [UInt8]) {
        func append(_ sentence: Sentence, _ names: Names) {
            out.append("<p class=\"state\">")
            out.append(contentsOf: words.html(sentence, names, isBold: true))
            out.append("</p>")
        }
        if state.link.subscription == .unknown { append(.stateUnknown, names) }
        if isAllStopped { append(.alreadyAll, names) }
        if state.isBlocked { append(.blocked, names) }
        guard !state.pausedUntil.isEmpty else { return }
        append(.paused, Names(sender: claims.tenantName, list: state.pausedUntil))
        if state.mayEndPause { appendForm("resume", .endPause, into: &out) }
    }

    /// Where something is stopped that this link cannot change, the way to the sender's own form.
    private func appendSignUp(into out: inout [UInt8]) {
        let hasStoppedTopic: Bool = state.topics.contains { $0.subscription == .stopped }
        if hasStoppedTopic { out.append(contentsOf: note(.cannotResume)) }
        guard hasStoppedTopic || topics.isEmpty && state.link.subscription == .stopped else {
            return
        }
        out.append(contentsOf: signUpLink())
    }

    private func signUpLink() -> [UInt8] {
        guard !state.signUpURL.isEmpty else { return [] }
        var out: [UInt8] = []
        out.append("<p><a href=\"")
        out.append(escaped: state.signUpURL)
        out.append("\">")
        out.append(contentsOf: words.html(.signUp))
        out.append("</a></p>")
        return out
    }

    private func notice(_ role: StaticString, _ sentence: Sentence) -> [UInt8] {
        var out: [UInt8] = []
        out.append("<p class=\"state\" role=\"")
        out.append(role)
        out.append("\">")
        out.append(contentsOf: words.html(sentence))
        out.append("</p>")
        return out
    }

    private func note(_ sentence: Sentence) -> [UInt8] {
        var out: [UInt8] = []
        out.append("<p class=\"note\">")
        out.append(contentsOf: words.html(sentence))
        out.append("</p>")
        return out
    }

    private func undoForm() -> [UInt8] {
        var out: [UInt8] = []
        out.append("<form method=\"post\">")
        out.append(contentsOf: note(.undoWhy))
        out.append("<input type=\"hidden\" name=\"undo\" value=\"")
        out.append(Response.undoPlace)
        out.append("\"><button>")
        out.append(contentsOf: words.html(.undo))
        out.append("</button></form>")
        return out
    }

    /// What has stopped, and how to take it back.
    func result(_ choice: Choice) -> Response {
        var out: [UInt8] = []
        out.append("<div role=\"status\">")
        switch choice {
        case .all: out.append(contentsOf: words.paragraph(.doneAll, names))
        case .pause:
            let sentence: Sentence = isWhole ? .donePauseSender : .donePauseList
            out.append(contentsOf: words.paragraph(sentence, names))
        case .topics(let chosen):
            out.append(contentsOf: words.paragraph(.doneTopics, names))
            out.append("<ul>")
            for topic in topics where chosen.contains(where: { $0.raw == topic.id.raw }) {
                out.append("<li><bdi>")
                out.append(escaped: topic.name)
                out.append("</bdi></li>")
            }
            out.append("</ul>")
        }
        out.append("</div>")
        out.append(contentsOf: words.paragraph(.doneRest, nil))
        out.append(contentsOf: undoForm())
        appendBack(into: &out)
        return words.page(200, .done, out)
    }

    /// After an undo: what holds again, and the way back.
    func undone(isStillStopped: Bool) -> Response {
        var out: [UInt8] = []
        out.append("<div role=\"status\">")
        let sentence: Sentence = isStillStopped ? .undoneStopped : .undoneWhat
        out.append(contentsOf: words.paragraph(sentence, names))
        out.append("</div>")
        appendBack(into: &out)
        return words.page(200, .undone, out)
    }

    /// After an undo that came too late, or from another page.
    func tooLate() -> Response {
        var out: [UInt8] = []
        out.append("<div role=\"alert\">")
        out.append(contentsOf: words.paragraph(.tooLateWhy, nil))
        out.append("</div>")
        out.append(contentsOf: signUpLink())
        appendBack(into: &out)
        return words.page(200, .tooLate, out)
    }

    /// A box for each topic, ticked unless it is stopped.
    ///
    /// Saving records an opt-out for every empty box, because the suppression that stops a topic
    /// now may be removed later. `off` lists the empty boxes that a manage link can tick, and `had`
    /// lists all others.
    private func appendTopics(into out: inout [UInt8]) {
        var had: [UInt8] = []
        var off: [UInt8] = []
        out.append("<form method=\"post\">")
        appendHidden("topics", into: &out)
        out.append("<fieldset><legend>")
        out.append(contentsOf: words.html(.topicsLegend))
        out.append("</legend>")
        for (at, topic) in topics.enumerated() {
            let list: ListState = at < state.topics.count ? state.topics[at] : ListState()
            out.append("<label class=\"topic\"><input type=\"checkbox\" name=\"send\" value=\"")
            out.append(contentsOf: topic.digits)
            switch list.subscription {
            case .stopped: out.append("\" disabled>")
            case .resumable: out.append("\">")
            case .subscribed, .unknown: out.append("\" checked>")
            }
            if list.subscription == .resumable {
                off.append(contentsOf: topic.digits)
            } else {
                had.append(contentsOf: topic.digits)
            }
            out.append("<span><bdi>")
            out.append(escaped: topic.name)
            out.append("</bdi>")
            out.append(descriptionOf: list, in: "small")
            if list.subscription == .stopped {
                out.append("<small>")
                out.append(contentsOf: words.html(.stopped))
                out.append("</small>")
            }
            out.append("</span></label>")
        }
        out.append("</fieldset><input type=\"hidden\" name=\"had\" value=\"")
        out.append(contentsOf: had)
        out.append("\">")
        if !off.isEmpty {
            out.append("<input type=\"hidden\" name=\"off\" value=\"")
            out.append(contentsOf: off)
            out.append("\">")
        }
        if topics.count == Limits.topicsCount { out.append(contentsOf: note(.moreTopics)) }
        out.append("<button class=\"first\">")
        out.append(contentsOf: words.html(.topicsButton))
        out.append("</button></form>")
    }

    private func appendForm(
        _ choice: StaticString,
        _ button: Sentence,
        into out: inout [UInt8]
    ) {
        out.append("<form method=\"post\">")
        appendHidden(choice, into: &out)
        out.append("<button>")
        out.append(contentsOf: words.html(button, names))
        out.append("</button></form>")
    }

    private func appendHidden(_ choice: StaticString, into out: inout [UInt8]) {
        out.append("<input type=\"hidden\" name=\"choice\" value=\"")
        out.append(choice)
        out.append("\">")
    }

    private func appendHeading(_ title: Sentence, into out: inout [UInt8]) {
        out.append("<h2>")
        out.append(contentsOf: words.html(title))
        out.append("</h2>")
    }

    private func appendBack(into out: inout [UInt8]) {
        out.append("<p><a href=\"?preferences\">")
        out.append(contentsOf: words.html(.back))
        out.append("</a></p>")
    }
}
