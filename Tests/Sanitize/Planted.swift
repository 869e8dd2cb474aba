// Two planted bugs, with which Scripts/sanitize.sh proves that Quell's code is instrumented and
// that it finds the reports. Both faulty accesses happen inside the module Suppression.

import Foundation
import Suppression

func readFreedMemory() {
    let bytes: UnsafeMutableBufferPointer<UInt8> = .allocate(capacity: 64)
    bytes.initialize(repeating: 1)
    bytes.deallocate()
    print(SipHash.checksum.hash(UnsafeBufferPointer(bytes).span))
}

func writeFromTwoThreads() {
    nonisolated(unsafe) let shared: UnsafeMutablePointer<SplitMix> = .allocate(capacity: 1)
    shared.initialize(to: SplitMix(seed: 1))
    let done: DispatchSemaphore = DispatchSemaphore(value: 0)
    Thread.detachNewThread {
        _ = shared.pointee.next()
        done.signal()
    }
    _ = shared.pointee.next()
    done.wait()
}

if CommandLine.arguments.last == "address" { readFreedMemory() } else { writeFromTwoThreads() }
