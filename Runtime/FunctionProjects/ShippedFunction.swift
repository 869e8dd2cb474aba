// A function that comes with Quell, ready to be deployed without a compiler.
//
//     share/quell/kit/NAME/            its manifest and fixtures (source tree: Functions/NAME)
//     lib/quell/functions/NAME.wasm    its module (.build/functions)
//
// Both places may be read-only, so the fixtures are run only by the nodes, which do that for every
// version before they accept it.

package import CommandSupport
import Foundation
import FunctionHost
import NodeConfig

extension PackedFunction {
    /// The functions that are shipped and that a node does not already run by default.
    package static let shippedNames: [String] = ["cap", "webhook"]

    /// Makes the signed artifact of one of them.
    package static func shipped(
        _ name: String,
        message: String?,
        tenant: String?,
        as newName: String?,
        deployerKey: [UInt8]
    ) throws(Failure) -> PackedFunction {
        let folder: String = try FunctionKitSources.find().shippedFolder + name
        let program: String = try FunctionKitSources.program()
        let paths: [String] = EngineLibrary.places(beside: program, folder: "functions").map {
            "\($0)/\(name).wasm"
        }
        guard let path = paths.first(where: FileManager.default.fileExists(atPath:)) else {
            throw Failure(
                .configuration,
                "\(name).wasm is not installed with \(program); install Quell again"
            )
        }
        let wasm: [UInt8] = try Files.read(path, limitBytes: Toolchain.moduleBytes)
        do throws(NodeFailure) {
            var packed: PackedFunction = try FunctionProject(folder: folder)
                .packed(wasm, message: message, tenant: tenant, name: newName, deployerKey: nil)
            packed.label(asShipped: name)
            try packed.sign(deployerKey)
            return packed
        } catch { throw Failure(.configuration, error.description) }
    }
}
