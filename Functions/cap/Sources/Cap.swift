// A cap: at most three marketing messages to a person in 24 hours, whatever wants to send them.
//
// How long a message counts is `state.lifetime` in function.yaml. Receipts and the like always
// leave, and count for nothing.

public import FunctionKit

/// Decides about messages that the node would allow.
public enum Cap {
    /// One message.
    public static func rule(_ item: CheckItem, nowMillis: UInt64) -> Permission {
        item.streamClass == .marketing ? .atMost(3) : .allow
    }
}
