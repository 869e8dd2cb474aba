// A check rule that denies mail to listed addresses, and to domains whose tier is `paused`.
//
// Docs/functions/lookup-tables.md explains the tables.

import FunctionKit

/// The WebAssembly entry point.
@_expose(wasm, "quell_handle")
@_cdecl("quell_handle")
public func handle(_ kind: Int32, _ length: Int32) -> Int32 {
    var tier: [UInt8] = []
    return Door.examine(kind, length) { item, details, now in
        if LookupTable("blocked").has(details) { return .deny }
        if LookupTable("tiers").get(details, into: &tier), tier.equals("paused") { return .deny }
        return .allow
    }
}
