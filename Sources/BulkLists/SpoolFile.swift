// The temporary file of commands that sort or compare more records than fit into memory.

package import CommandSupport
package import Scratch

package typealias SpoolFile = TemporaryFile<Failure>

extension Failure: TemporaryFileFault {
    package init(temporaryFileIn folder: String, cause: String) {
        self.init(
            .configuration,
            "\(folder): cannot hold a temporary file (\(cause)); set TMPDIR to a writable "
                + "directory with room"
        )
    }
}
