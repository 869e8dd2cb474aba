// An unsubscribe page that asks the recipient for a reason.
//
// Docs/functions/custom-pages.md explains the form fields.

import FunctionKit

/// The WebAssembly entry point.
@_expose(wasm, "quell_handle")
@_cdecl("quell_handle")
public func handle(_ kind: Int32, _ length: Int32) -> Int32 {
    Door.link(kind, length) { request, context in survey(request, &context) }
}

func survey(_ request: Request, _ context: inout Context) -> Response {
    func page(_ status: UInt16, _ title: StaticString, _ html: StaticString...) -> Response {
        var (heading, content): ([UInt8], [UInt8]) = ([], [])
        heading.append(title)
        for part in html { content.append(part) }
        return Document.answer(status, language: Array("en".utf8), title: heading, content)
    }
    guard request.claims != nil else { return page(404, "This link is not valid", "") }
    let why = Intent.read(request.body, request.contentType)?.value(of: "why") ?? []
    if request.isOwnForm {
        guard context.attach(feedback: why) else {
            return page(200, "Please shorten your answer", question)
        }
        return page(200, "Thank you", "")
    }
    guard request.outcome != .page, request.outcome != .undone, request.outcome != .undoRefused
    else {
        return page(200, "Unsubscribe?", button, stopAll)
    }
    let isAnswered = !why.isEmpty && context.attach(feedback: why)
    let wider: StaticString = request.outcome == .confirmed ? stopAll : ""
    return page(
        200,
        "You are unsubscribed",
        isAnswered ? "" : question,
        wider,
        #"<form method="post"><button name="undo" value=""#,
        Response.undoPlace,
        #"">Undo</button></form>"#
    )
}

let button: StaticString = """
    <form method="post"><input type="hidden" name="confirm" value="1">
    <label>Reason (optional) <input name="why" maxlength="250"></label>
    <button>Unsubscribe</button></form>
    """
let stopAll: StaticString = """
    <form method="post"><input type="hidden" name="confirm" value="1">
    <button name="scope" value="all">Stop all mail</button></form>
    """
let question: StaticString = """
    <form method="post"><input type="hidden" name="quell-form" value="survey">
    <label>Why are you leaving? <input name="why" maxlength="250"></label>
    <button>Send</button></form>
    """
