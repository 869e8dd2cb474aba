// The addresses and names of a batch of checks, and the request that includes them.
//
// FunctionKit's CheckDetails.swift has the bytes. Addresses are only held in memory, until the next
// batch replaces them; nothing here is logged or counted.

import FunctionKit

/// What `sees` adds to the items of one `CheckCall`.
struct CheckDetailsBuffer: Sendable {
    /// Where the parts of one item are in `text`.
    private struct Item {
        let address: Range<Int>
        let localBytes: Int
        let names: Range<Int>
    }

    private var text: [UInt8] = []
    private var items: [Item] = []
    private var lastScope: Scope?
    /// What `encode` made last.
    private(set) var request: [UInt8] = []

    mutating func begin() {
        guard !items.isEmpty else { return }
        text.removeAll(keepingCapacity: true)
        items.removeAll(keepingCapacity: true)
    }

    mutating func append(
        _ scope: Scope,
        address: Span<UInt8>,
        names lookUp: (Scope) -> (stream: [UInt8], topic: [UInt8])?
    ) {
        // A batch mostly has one stream and topic.
        var names: Range<Int> = items.last?.names ?? 0..<0
        if items.isEmpty || scope != lastScope {
            let found: (stream: [UInt8], topic: [UInt8]) = lookUp(scope) ?? ([], [])
            let stream: ArraySlice<UInt8> = found.stream.prefix(255)
            let topic: ArraySlice<UInt8> = scope.topic == .any ? [] : found.topic.prefix(255)
            let start: Int = text.count
            text.append(UInt8(stream.count))
            text.append(UInt8(topic.count))
            text.append(contentsOf: stream)
            text.append(contentsOf: topic)
            (names, lastScope) = (start..<text.count, scope)
        }
        let start: Int = text.count
        unsafe address.withUnsafeBufferPointer { unsafe text.append(contentsOf: $0) }
        // A quoted local part may contain `@`.
        let at: Int = text[start...].lastIndex(of: UInt8(ascii: "@")) ?? start
        items.append(Item(address: start..<text.count, localBytes: at - start, names: names))
    }

    /// Makes `request` of as many items from the start of `range` as fit.
    ///
    /// `plain` is the request for all items, without details. The result is the index after the
    /// last item taken; it is that start if none fits, or its details are missing.
    mutating func encode(
        _ plain: [UInt8],
        _ range: Range<Int>,
        _ flags: UInt8,
        mostBytes: Int
    ) -> Int {
        let first: Int = range.lowerBound
        let last: Int = flags == 0 ? range.upperBound : min(range.upperBound, items.count)
        let hasAddresses: Bool = flags & Abi.addressesFlag != 0
        let hasNames: Bool = flags & Abi.namesFlag != 0
        var (end, size): (Int, Int) = (first, Abi.requestHeaderBytes)
        while end < last, !hasAddresses || !items[end].address.isEmpty {
            size += Abi.checkItemBytes + (hasAddresses ? items[end].address.count : 0)
            if hasNames, isNewScope(end, from: first) { size += items[end].names.count }
            guard size <= mostBytes else { break }
            end += 1
        }
        func offset(_ item: Int) -> Int { Abi.requestHeaderBytes + item * Abi.checkItemBytes }
        request.removeAll(keepingCapacity: true)
        request.append(contentsOf: plain[..<Abi.requestHeaderBytes])
        request.append(contentsOf: plain[offset(first)..<offset(end)])
        put(end - first, at: 44)
        request[Abi.flagsOffset] = flags
        var namesOffset: Int = 0
        for index in first..<end where flags != 0 {
            let (item, at): (Item, Int) = (items[index], offset(index - first))
            if hasAddresses {
                request[at + 25] = UInt8(item.localBytes)
                request[at + 26] = UInt8(item.address.count - item.localBytes - 1)
                put(request.count, at: at + 28)
                request.append(contentsOf: text[item.address])
            }
            guard hasNames else { continue }
            if isNewScope(index, from: first) {
                namesOffset = request.count
                request.append(contentsOf: text[item.names])
            }
            put(namesOffset, at: at + 30)
        }
        return end
    }

    private func isNewScope(_ index: Int, from first: Int) -> Bool {
        index == first || items[index].names != items[index - 1].names
    }

    /// Writes a u16; a request of a check has at most 17,408 bytes.
    private mutating func put(_ number: Int, at offset: Int) {
        request[offset] = UInt8(truncatingIfNeeded: number)
        request[offset + 1] = UInt8(truncatingIfNeeded: number >> 8)
    }
}
