// Finds the strongest objection in a row: an opt-out, a complaint or a block.
//
//     status         reason          the row's reason    its second record
//     unsubscribed   hard bounce     hard_bounce         unsubscribe
//     complained     unsubscribe     unsubscribe         complaint
//     suppressed     hard bounce     hard_bounce         none
//
// Anyone can remove a bounce by asking for a retry, so an objection needs a record of its own.

internal import Suppression

/// An objection that the row's own reason does not preserve.
struct RowObjection {
    /// The reason that the cell names; nil if the import's reason applies.
    let reason: Reason?
    /// Where the cell is in the row's text.
    let place: Range<Int>
    /// The reasons that the names of the objecting columns give.
    let reasonsOfColumns: [Reason?]
    /// Where the dates of that objection are.
    let dates: [Range<Int>]
}

extension ListStates {
    /// The strongest objection of the row that was judged last, unless `stored` is as strong.
    func objection(beside stored: Reason) -> RowObjection? {
        guard stored != .erasure, stored != .pause else { return nil }
        // If only one cell stops mail, the row's own record stores what that cell says.
        let stopsCount: Int = cells.count { $0.state.verdict == .stop || isMatch($0) }
        guard stored.isBounce || stopsCount > 1 else { return nil }
        func rank(_ cell: Cell) -> Int { (reason(ofObjection: cell) ?? .imported).precedence }
        let limit: Int = stored.isBounce ? .max : stored.precedence
        var strongest: Cell?
        for cell in cells where rank(cell) < strongest.map(rank) ?? limit && isObjection(cell) {
            strongest = cell
        }
        guard let strongest else { return nil }
        let all: [Cell] = cells.filter(isObjection)
        let dates: [Cell] = all.filter { columns[$0.column].role.kind == .stopDate }
        return RowObjection(
            reason: reason(ofObjection: strongest),
            place: strongest.place,
            reasonsOfColumns: all.map { columns[$0.column].role.reasonOfStop },
            dates: dates.filter { isDate($0, of: strongest) }.map(\.place)
        )
    }

    private func isMatch(_ cell: Cell) -> Bool { columns[cell.column].values[cell.value].isMatch }

    /// `inactive` and `email_invalid` stop mail for good too, but a bounce may be their cause.
    private func isObjection(_ cell: Cell) -> Bool {
        let isMatch: Bool = isMatch(cell)
        guard isMatch || !options.isExclusive && cell.state.verdict == .stop else { return false }
        if cell.state.listedBlock != nil { return true }
        let column: StateColumn = columns[cell.column]
        let value: StateColumn.Value = column.values[cell.value]
        let reason: Reason = cell.state.reason ?? .imported
        let isBlock: Bool = reason == .imported || reason == .manual
        if reason.isBounce || isBlock && column.role.isAboutDelivery { return false }
        if reason == .manual { return true }
        guard isMatch || column.isClearOptOut(value) && !mayFollowFromBounce(cell) else {
            return false
        }
        if mayDescribeAccount(cell), cells.contains(where: \.state.isFirm) { return false }
        return stopsForGood(cell)
    }

    /// Whether a cell only restates a stop: a status such as `inactive`, or the date in
    /// `blocked_at` of a row whose status or reason is a bounce.
    private func mayFollowFromBounce(_ cell: Cell) -> Bool {
        let column: StateColumn = columns[cell.column]
        if column.role.isDateWithoutCause {
            return cells.contains {
                $0.state.reason?.isBounce == true && !columns[$0.column].role.isAboutDelivery
            }
        }
        return column.role.kind == .status && cell.state.reason == nil
            && !column.values[cell.value].endsSubscription
    }

    private func reason(ofObjection cell: Cell) -> Reason? {
        if let block = cell.state.listedBlock { return block == .manual ? block : nil }
        guard let reason = cell.state.reason, reason != .erasure else { return nil }
        // Beside a plain list, an unknown column is too weak to choose the reason, and `type` or
        // `details` are too weak to stop transactional mail.
        let kind: StateRole.Kind = columns[cell.column].role.kind
        let isWeak: Bool = kind == .related || kind == .hint && reason.blocks(.transactional)
        return isWeak && !cells.contains { $0.state.verdict == .allow } ? nil : reason
    }
}
