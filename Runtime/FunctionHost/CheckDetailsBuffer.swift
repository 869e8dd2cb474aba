// The addresses, names and contexts of a batch of checks, and the request that includes them.
//
// FunctionKit's CheckDetails.swift and CheckContext.swift have the bytes. Addresses are only held
// in memory, until the next batch replaces them; nothing here is logged or counted.

import FunctionKit

/// What `sees` adds to the items of one `CheckCall`.
struct CheckDetailsBuffer: Sendable {
    /// Where the parts of one item are in `text`.
    private struct Item {
        let address: Range<Int>
        let localBytes: Int
        let names: Range<Int>
        /// Its place in `contexts`.
        var context: Int = -1
    }

    private var text: [UInt8] = []
    private var items: [Item] = []
    private var contexts: [CheckContext] = []
    private var lastScope: Scope?
    /// What `encode` made last.
    private(set) var request: [UInt8] = []

    mutating func begin() {
        guard !items.isEmpty else { return }
        text.removeAll(keepingCapacity: true)
        items.removeAll(keepingCapacity: true)
        if !contexts.isEmpty { contexts.removeAll(keepingCapacity: true) }
    }

    /// Gives the last item its context; neighbors mostly share one.
    mutating func attach(_ context: CheckContext) {
        if contexts.last != context { contexts.append(context) }
        items[items.count - 1].context = contexts.count - 1
    }

    func context(of index: Int) -> CheckContext {
        guard index < items.count, items[index].context >= 0 else { return CheckContext() }
        return contexts[items[index].context]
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
        let hasContext: Bool = flags & Abi.contextFlags != 0
        var (end, size): (Int, Int) = (first, Abi.requestHeaderBytes)
        while end < last, !hasAddresses || !items[end].address.isEmpty {
            size += Abi.checkItemBytes + (hasAddresses ? items[end].address.count : 0)
            if hasNames, isNewScope(end, from: first) { size += items[end].names.count }
            if hasContext { size += 2 + contextBytes(end, from: first) }
            guard size <= mostBytes else { break }
            end += 1
        }
        func offset(_ item: Int) -> Int { Abi.requestHeaderBytes + item * Abi.checkItemBytes }
        request.removeAll(keepingCapacity: true)
        request.append(contentsOf: plain[..<Abi.requestHeaderBytes])
        request.append(contentsOf: plain[offset(first)..<offset(end)])
        put(end - first, at: 44)
        request[Abi.flagsOffset] = flags
        if hasContext { appendContexts(first..<end, flags) }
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

    /// At most the bytes that an item's context adds to a request.
    private func contextBytes(_ index: Int, from first: Int) -> Int {
        guard index == first || items[index].context != items[index - 1].context else { return 0 }
        let context: CheckContext = context(of: index)
        return 4 + context.tenant.count + context.tag.count + context.attributes.bytes.count
    }

    /// Appends the table of offsets, and the contexts that it points to.
    private mutating func appendContexts(_ range: Range<Int>, _ flags: UInt8) {
        let table: Int = request.count
        request.append(contentsOf: repeatElement(0, count: 2 * range.count))
        var offset: Int = 0
        for index in range {
            if index == range.lowerBound || items[index].context != items[index - 1].context {
                offset = request.count
                let context: CheckContext = context(of: index)
                context.encode(flags, into: &request)
            }
            put(offset, at: table + 2 * (index - range.lowerBound))
        }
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
