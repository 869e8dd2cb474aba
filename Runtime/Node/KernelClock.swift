// What the kernel knows of this machine's clock.

import EventLoop

/// The clock by which consents, ends of pauses and counts are dated.
public enum KernelClock {
    /// Whether somebody keeps it right, such as chrony.
    public static var isKept: Bool { Clock.isKept }
}
