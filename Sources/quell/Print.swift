// Makes every `print` of a command escape control characters (see Terminal.swift).
//
// The function is declared in this module, and not imported, so that it also applies to a file
// that lacks the import.

import CommandSupport

/// Prints to standard output; within this module it replaces the standard library's `print`.
func print(_ items: Any..., separator: String = " ", terminator: String = "\n") {
    Terminal.write(items.map { "\($0)" }.joined(separator: separator), terminator: terminator)
}

/// Prints a row: `text` at a terminal, and its tab-separated form in a pipe.
func print(_ text: String, piped: String) { Terminal.write(Terminal.words(text, piped: piped)) }
