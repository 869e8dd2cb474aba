// The values that `quell fn deploy --var` gives a version, and how a rule receives its variables.
//
//     header of a batch   flags, at 48: 32 | at 56: offset of the variables u16 | their bytes u16
//     end of the batch    the variables, as `NamedValues`

import FunctionKit

extension Grants {
    /// The variables of real calls.
    var servingVariables: [Variable] {
        guard !deployedVariables.isEmpty else { return variables }
        return variables.map { own in deployedVariables.first { $0.name == own.name } ?? own }
    }

    /// The same grants with the values of function.yaml.
    var forFixtures: Grants {
        var grants: Grants = self
        grants.deployedVariables = []
        return grants
    }

    /// Why a version lacks a `--var`: it requires one, or `active` was given one.
    package func omittedVariables(replacing active: Grants?) -> String? {
        let needed: [String] = requiredVariables + (active?.deployedVariables.map(\.name) ?? [])
        let omitted: [String] = variables.map(\.name).filter { name in
            needed.contains(name) && !deployedVariables.contains { $0.name == name }
        }
        guard !omitted.isEmpty else { return nil }
        return "This version would use the test value of \(omitted.joined(separator: ", ")) from "
            + "function.yaml. Nothing was activated. Pass "
            + omitted.map { "--var \($0)=VALUE" }.joined(separator: " ") + "."
    }
}

extension Manifest {
    /// Whether it uses variables in a way that needs format 10.
    package var hasDeployedVariables: Bool {
        !grants.deployedVariables.isEmpty || !grants.requiredVariables.isEmpty
            || kind == .check && !grants.variables.isEmpty
    }
}

extension [UInt8] {
    /// Adds a rule's variables to a batch of checks.
    mutating func append(ruleVariables variables: NamedValues) {
        self[Abi.flagsOffset] |= Abi.variablesFlag
        let place: Int = count | variables.bytes.count << 16
        for at in 0..<4 {
            self[Abi.variablesPlaceOffset + at] = UInt8(truncatingIfNeeded: place >> (8 * at))
        }
        self += variables.bytes
    }
}
