// The preferences function: what the link offers beyond one click.
//
//     GET  /u/TOKEN?preferences   the choices; nothing changes
//     POST                        choice=topics | pause | all, or the undo of the page before
//
// The host has already staged what was chosen (FunctionKit's Choice) when this runs, so all that is
// left is the page. A tick means "send me this". A link in a message may be forwarded, so it can
// only remove ticks; a manage link can add them too. Pure: same request, same bytes.

public import FunctionKit

/// Answers every request to a link's preferences.
public enum Preferences {
    /// The page for what the host did.
    ///
    /// - Parameters:
    ///   - request: with the outcome of the host's guard.
    ///   - context: left alone; the host stages what the form says.
    /// - Returns: 200, or 404 for a link that does not open.
    public static func handle(_ request: Request, _ context: inout Context) -> Response {
        let words = Words(isResult: request.method == .post)
        guard let claims = request.claims else {
            return words.page(404, .broken, words.paragraph(.askSender, nil))
        }
        let page = Page(words: words, claims: claims, topics: request.topics, state: request.state)
        if page.state.isManaged {
            return page.managed(request.outcome, isPost: request.method == .post)
        }
        switch request.outcome {
        case .chosen, .confirmedAll: return page.result(choice(request))
        case .confirmed, .oneClick: return page.result(.topics([claims.scope.topic]))
        case .undone: return page.undone(isStillStopped: request.isStillStopped)
        case .undoRefused: return page.tooLate()
        case .page, .badToken, .direct: return page.choices(isRepeat: isEmptyChoice(request))
        }
    }

    private static func choice(_ request: Request) -> Choice {
        if case .choose(let choice) = intent(request) { return choice }
        return .all
    }

    /// Whether the button for topics was pressed with nothing to stop.
    private static func isEmptyChoice(_ request: Request) -> Bool {
        if case .choose(.topics) = intent(request) { return true }
        return false
    }

    private static func intent(_ request: Request) -> Intent {
        Intent.of(
            method: request.method,
            contentType: request.contentType,
            body: request.body,
            hasChoices: true
        )
    }
}
