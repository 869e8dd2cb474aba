// What the body of a request to a link asks for. The host decides on this before any function runs:
// no bug in a handler can lose an opt-out or invent one (DESIGN 9).
//
//     our page's forms    undo=TOKEN    confirm=1 [scope=all]    choice=...     do what they say
//     a page's own form   quell-form=NAME, and none of those                    goes to the page
//     any other POST      empty, JSON, cut, too long, of another type           stops the mail
//
// Whoever posts to an unsubscribe link wants the mail to stop, and reads a 200 as "done". RFC 8058
// names one body; mailbox providers, proxies and scripts send others, and its own example lacks the
// last delimiter. So no body asks for nothing, but for a form of ours that says so itself.

/// What somebody with a link wants.
public enum Intent: Equatable, Sendable {
    /// To see the page; nothing changes. Everything but a POST, and a page's own form.
    case page
    /// Stop, now, without a page: RFC 8058's pair, and every POST that is no form of ours.
    case oneClick
    /// The page's button: stop this, or all mail of the tenant.
    case confirm(all: Bool)
    /// The result page's button, with its sealed token.
    case undo(token: [UInt8])
    /// A button of the preferences page.
    case choose(Choice)

    /// Reads the intent; only a POST has one, and one-click wins over all else.
    ///
    /// - Parameter hasChoices: whether the form may be the preferences page's; elsewhere its
    ///   fields stop what the link stops.
    public static func of(
        method: Method,
        contentType: [UInt8],
        body: [UInt8],
        hasChoices: Bool = false
    ) -> Intent {
        guard method == .post else { return .page }
        // What mailbox providers send is one-click under any content type.
        if body.equals("List-Unsubscribe=One-Click") { return .oneClick }
        guard let form = read(body, contentType) else { return ofUnread(body) }
        if form.isOneClick { return .oneClick }
        if let token = form.value(of: "undo") { return .undo(token: token) }
        if form.value(of: "confirm") != nil {
            return .confirm(all: form.value(of: "scope")?.equals("all") ?? false)
        }
        guard form.value(of: "choice") != nil else {
            return form.value(of: "quell-form") == nil ? .oneClick : .page
        }
        // A choice that cannot be read was a button to stop something: the least of them counts.
        guard hasChoices, let choice = Choice(form) else { return .confirm(all: false) }
        return .choose(choice)
    }

    /// The fields, also of a form whose type was lost on its way; nil if it cannot be parsed.
    public static func read(_ body: [UInt8], _ contentType: [UInt8]) -> Form? {
        do throws(FormError) {
            return try Form(contentType: contentType, body: body)
        } catch {
            guard error == .unsupported else { return nil }
        }
        do { return try Form(urlencoded: body) } catch { return nil }
    }

    /// A body that is no form, or a damaged one.
    ///
    /// Of ours it still shows which it was: an undo without its token changes nothing and says so,
    /// a button to stop stops.
    private static func ofUnread(_ body: [UInt8]) -> Intent {
        if body.holds("undo=", at: 0) { return .undo(token: []) }
        let isButton = body.holds("confirm=", at: 0) || body.holds("choice=", at: 0)
        if isButton { return .confirm(all: false) }
        // A long answer in a page's own form must neither become an opt-out nor lose one.
        guard mentions("quell-form", in: body), !mentions("List-Unsubscribe", in: body) else {
            return .oneClick
        }
        let stops: Bool = mentions("confirm", in: body) || mentions("choice", in: body)
        return stops ? .confirm(all: false) : .page
    }

    /// Whether a body that cannot be parsed has a field of this name, in either encoding.
    private static func mentions(_ name: StaticString, in body: [UInt8]) -> Bool {
        for at in body.indices where body.holds(name, at: at) {
            let end: Int = at + name.utf8CodeUnitCount
            if at == 0 || body[at - 1] == 0x26, body.holds("=", at: end) { return true }
            if body.holds(" name=\"", at: at - 7), body.holds("\"", at: end) { return true }
        }
        return false
    }
}
