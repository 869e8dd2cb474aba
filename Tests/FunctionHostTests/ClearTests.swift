// A guest's memory between two calls: nothing of the first may be left.

import CWasmtime
import Testing

@Suite struct ClearTests {
    @Test("one bit anywhere in a page is found, and nothing behind the page is touched")
    func everyByte() {
        var memory = [UInt8](repeating: 0, count: 65_536) + [7]
        var left = 0
        for place in 0..<65_536 {
            memory[place] = 1 << (place % 8)
            unsafe quell_clear_memory(&memory, 65_536)
            if memory[place] != 0 { left += 1 }
        }
        #expect(left == 0 && memory.last == 7)
    }
}
