// What one route takes and answers, for the description that the node gives of itself.

import Servers
package import Wire

/// One method of one route.
package struct Operation: Sendable {
    /// One line for people.
    let summary: String
    /// Who may call it, in words, if the route checks more than its row says.
    var credential: String?
    /// Fields of the query string.
    var query: [Parameter] = []
    /// The header `Idempotency-Key` is heeded.
    var isRepeatable = false
    /// What the body may be, by media type; empty for a route that reads none.
    var body: [(type: String, shape: Shape)] = []
    var needsBody = true
    /// What is answered when all went well, by media type; empty for an answer without a body.
    var answer: [(type: String, shape: Shape)]
    /// The status of that answer.
    var success = 200
    /// Refusals that are special to this route; `OpenAPI` adds those that every route has.
    var refusals: [HTTPStatus] = []
    /// Refusals in words of their own and not as a problem document.
    var pages: [(status: Int, type: String, meaning: String)] = []
    /// A status other than success that comes with the usual answer.
    var partialAnswer: (status: Int, meaning: String)?
    /// The answer is the function's, whatever it is.
    var isFunctions = false
    /// The route is a POST that changes nothing, so it may ignore `dry_run`.
    var storesNothing: Bool = false

    /// JSON in, JSON out.
    package init(
        _ summary: String,
        query: [Parameter] = [],
        json body: Shape? = nil,
        answer: Shape,
        _ refusals: HTTPStatus...
    ) {
        self.summary = summary
        self.query = query
        self.body = body.map { [("application/json", $0)] } ?? []
        self.answer = [("application/json", answer)]
        self.refusals = refusals
    }

    /// An answer in another type.
    init(_ summary: String, query: [Parameter] = [], as type: String, _ refusals: HTTPStatus...) {
        self.summary = summary
        self.query = query
        answer = [(type, .text)]
        self.refusals = refusals
    }

    /// The same operation, marked as one that changes nothing.
    var readOnly: Operation { with { $0.storesNothing = true } }

    /// The same operation with a change.
    func with(_ change: (inout Operation) -> Void) -> Operation {
        var changed = self
        change(&changed)
        return changed
    }
}

/// One field of a query string.
package struct Parameter: Sendable {
    let name: String
    let shape: Shape
    let isRequired: Bool
    let meaning: String

    package init(_ name: String, _ shape: Shape, _ meaning: String, isRequired: Bool = false) {
        self.name = name
        self.shape = shape
        self.meaning = meaning
        self.isRequired = isRequired
    }
}
