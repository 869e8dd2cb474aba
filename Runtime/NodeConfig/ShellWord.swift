// Quotes paths and names in the commands that Quell prints for an operator to run.

/// `text` as one word of a printed command, quoted if a shell would split or expand it.
package func shellWord(_ text: String) -> String {
    let isPlain: Bool = text.allSatisfy {
        $0.isLetter || $0.isNumber || "_-./:=@,+".contains($0)
    }
    return isPlain && !text.isEmpty ? text : "'" + text.replacing("'", with: "'\\''") + "'"
}
