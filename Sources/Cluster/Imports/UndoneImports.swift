// The writes of undone imports that are still in records, and how consents get past them.
//
// A consent covers every earlier write of a node run, so an undo cannot remove an import's write
// that replaced a click. It records the import in the register `undo/TENANT/ID` instead. Such a
// write still stops mail, but it no longer keeps anything else from being removed:
//
//     click A:1, import A:2, undo of the import, undo on the page     the consent covers A:2
//     stop A:1, exception, import A:2, undo of the import             the exception covers A:2
//
// The register lists the import's last write in each node run, because an import can be continued
// under its ID after an undo. It is written once no skipped row rests on those writes any more.
// Since format 5 (Docs/decisions/0037).

package import Suppression

/// The undone imports of one tenant.
package struct UndoneImports {
    /// Node runs in one register, 24 bytes each; writes of further runs go on counting.
    private static let runsCount: Int = 256

    private let lastWrites: (ImportID) -> [Dot]

    /// No import is undone.
    package static var none: UndoneImports { UndoneImports { _ in [] } }

    /// Takes the last undone write of each node run from a function.
    package init(lastWrites: @escaping (ImportID) -> [Dot]) { self.lastWrites = lastWrites }

    /// Reads them from a node's registers.
    package init(of tenant: TenantID, in register: @escaping ([UInt8]) -> Register?) {
        lastWrites = { id in
            let value: [UInt8] = register(UndoneImports.name(id, tenant))?.value ?? []
            var (cursor, dots): (ByteCursor, [Dot]) = (ByteCursor(), [])
            while let dot = try? Dot(value.span, at: &cursor) { dots.append(dot) }
            return dots
        }
    }

    /// The write that records an undo; a later undo of the same import replaces it.
    package static func draft(
        _ id: ImportID,
        of tenant: TenantID,
        lastWrites: [Dot],
        atMillis millis: UInt64
    ) -> Draft {
        var value: [UInt8] = []
        for dot in lastWrites.sorted().prefix(runsCount) { dot.encode(into: &value) }
        return .register(
            Register(
                name: name(id, tenant),
                generation: millis,
                final: false,
                value: value,
                author: [],
                signature: []
            )
        )
    }

    /// These imports and every write of one more.
    package func adding(_ id: ImportID, in mark: Mark) -> UndoneImports {
        UndoneImports { $0 == id ? mark.suppressions.map(\.dot) : lastWrites($0) }
    }

    /// Whether a write of a node run belongs to an import that was undone after it.
    package func contains(_ write: SuppressingWrite, of origin: Origin) -> Bool {
        guard let id = write.importID, id != .several else { return false }
        return lastWrites(id).contains { $0.origin == origin && $0.sequence >= write.sequence }
    }

    /// The further writes of a record that a consent or an exception may cover.
    ///
    /// - Parameters:
    ///   - covered: what it covers so far.
    ///   - mark: the record.
    ///   - restated: imports that it covered before an undo wrote them again.
    /// - Returns: for each node run, the last of an unbroken series of undone or restated writes.
    package func writes(after covered: Mark, in mark: Mark, restated: Set<ImportID> = []) -> [Dot] {
        mark.suppressions.compactMap { suppression in
            let origin: Origin = suppression.dot.origin
            let open: [SuppressingWrite] = suppression.writes.filter {
                !covered.covers(Dot(origin: origin, sequence: $0.sequence))
            }
            // A full list may hide an earlier write that is not covered.
            if suppression.mayHaveReplacedMore, open.count == suppression.writes.count {
                return nil
            }
            let passed = open.reversed().prefix { write in
                contains(write, of: origin) || write.importID.map(restated.contains) == true
            }
            return passed.last.map { Dot(origin: origin, sequence: $0.sequence) }
        }
    }

    private static func name(_ id: ImportID, _ tenant: TenantID) -> [UInt8] {
        UndoFence.namePrefix + Array("\(hexText(tenant.raw))/\(hexText(id.raw))".utf8)
    }
}
