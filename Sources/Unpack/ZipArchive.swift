// A zip archive, read with libzip. Entries are streamed to the caller and never written under
// their own names, so a name such as `../x` has no effect.

import CUnpack
import Scratch

/// An open archive.
@safe final class ZipArchive {
    private let archive: OpaquePointer
    private let source: ZipSource
    private let budget: ByteBudget
    /// The name of each entry, by index.
    private(set) var names: [String] = []

    /// Whether a file begins like a zip archive; `-` is standard input, which is not consumed.
    static func isArchive(_ path: String) -> Bool {
        guard path == "-" || regularFileBytes(path) != nil else { return false }
        guard let file = InputFile(path) else { return false }
        defer { withExtendedLifetime(file) {} }
        var start: [UInt8] = [0, 0, 0, 0]
        if let offset = file.offset {
            _ = file.read(into: &start, at: offset)
        } else {
            _ = unsafe quell_peek(file.descriptor, &start, 4)
        }
        return start == [0x50, 0x4B, 3, 4]
    }

    init(path: String, budget: ByteBudget) throws(UnpackError) {
        guard let source = ZipSource(path), let opened = unsafe source.open() else {
            throw .damaged("the zip archive is incomplete or inconsistent")
        }
        unsafe archive = opened
        self.source = source
        self.budget = budget
        for index in 0..<max(unsafe zip_get_num_entries(opened, 0), 0) {
            guard let name = unsafe zip_get_name(opened, UInt64(index), 0) else {
                throw .damaged("an entry has no name")
            }
            // Some Windows programs separate folders with backslashes.
            names.append(String(unsafe String(cString: name).map { $0 == "\\" ? "/" : $0 }))
        }
    }

    deinit { unsafe zip_discard(archive) }

    /// The entry with this name, in any case.
    func index(of name: String) -> Int? {
        let wanted: String = name.lowercased()
        return names.firstIndex(of: name) ?? names.firstIndex { $0.lowercased() == wanted }
    }

    /// Passes an entry to `take` in blocks.
    ///
    /// Its checksum is verified after the last one.
    func read(
        _ index: Int,
        _ take: (ArraySlice<UInt8>) throws(UnpackError) -> Void
    ) throws(UnpackError) {
        var status: zip_stat_t = unsafe zip_stat_t()
        guard unsafe zip_stat_index(archive, UInt64(index), 0, &status) == 0 else {
            throw .damaged("an entry has no size")
        }
        guard unsafe status.encryption_method == 0 else {
            throw .unreadable("is protected by a password; unpack it first")
        }
        // The stated size allows a quick refusal. It may be false, so the bytes are counted too.
        try budget.require(Int(clamping: unsafe status.size))
        guard let entry = unsafe zip_fopen_index(archive, UInt64(index), 0) else {
            let cause: String = unsafe String(cString: zip_strerror(archive))
            throw .unreadable("cannot be unpacked (\(cause)); unpack it with another program")
        }
        defer { unsafe zip_fclose(entry) }
        var block: [UInt8] = [UInt8](repeating: 0, count: Limits.blockBytes)
        while true {
            let count: Int = Int(unsafe zip_fread(entry, &block, UInt64(Limits.blockBytes)))
            if count == 0 { return }
            guard count > 0 else {
                throw .damaged(unsafe String(cString: zip_file_strerror(entry)))
            }
            try budget.spend(count)
            try take(block[..<count])
        }
    }

    /// Passes the XML in an entry to `take`.
    func readXML(_ index: Int, _ take: (XMLEvent) throws(UnpackError) -> Void) throws(UnpackError) {
        let reader: XMLReader = XMLReader()
        try read(index) { block throws(UnpackError) in
            for event in try reader.read(block, isLast: false) { try take(event) }
        }
        for event in try reader.read([], isLast: true) { try take(event) }
    }
}
