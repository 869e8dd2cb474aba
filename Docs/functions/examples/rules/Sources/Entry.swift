// A check rule that denies marketing mail to role accounts and to some domains.
//
// Docs/functions/rules.md explains what the rule can see.

import FunctionKit

/// The WebAssembly entry point.
@_expose(wasm, "quell_handle")
@_cdecl("quell_handle")
public func handle(_ kind: Int32, _ length: Int32) -> Int32 {
    Door.examine(kind, length) { item, details, now in
        guard item.streamClass == .marketing else { return .allow }
        let mailbox = details.localPart
        if mailbox.equals("postmaster") || mailbox.equals("abuse") { return .deny }
        if details.domain.equals("blocked.example") { return .deny }
        if details.topicName.equals("offers"), details.domain.equals("school.example") {
            return .deny
        }
        return .allow
    }
}
