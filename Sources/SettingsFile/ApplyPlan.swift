// Sends the requests of a plan to the node from which its settings were read.

package import Client
package import CommandSupport
import NodeCatalog
import Wire

extension SettingsPlan {
    /// Makes the changes in order, and stops at the first that fails.
    package func apply(to client: QuellClient) throws(Failure) {
        let total: Int = lines.count
        var done: Int = 0
        for step in steps {
            do throws(ClientError) { try step.send(to: client) } catch {
                let failure = Failure(error)
                throw Failure(
                    failure.code,
                    "stopped at \(step.differences[0].subject), after \(done) of \(total) changes; "
                        + "applying the file again is safe. Cause: \(failure.description)"
                )
            }
            done += step.differences.count
        }
    }
}

extension SettingsStep {
    fileprivate func send(to client: QuellClient) throws(ClientError) {
        switch (work, names.count) {
        case (.create, 1) where differences[0].action == .restore:
            _ = try client.restoreTenant(names[0])
        case (.create, 1): _ = try client.addTenant(names[0])
        case (.create(let streamClass, let isEssential), 2):
            _ = try client.addStream(
                tenant: names[0],
                name: names[1],
                streamClass: streamClass,
                isEssential: isEssential
            )
        case (.create, _):
            _ = try client.addTopic(tenant: names[0], stream: names[1], name: names[2])
        case (.delete, 1): _ = try client.removeTenant(names[0])
        case (.delete, 2): _ = try client.removeStream(tenant: names[0], name: names[1])
        case (.delete, _):
            _ = try client.removeTopic(tenant: names[0], stream: names[1], name: names[2])
        case (.set(let group, let changed), _):
            // Read again, because the question before a deletion may have waited for long.
            let stored: [JSONMember] =
                group.form.replacesAll ? try group.stored(of: names, client) : []
            let body: [JSONMember] = group.body(of: changed, over: stored)
            try client.setSettings(at: group.route, of: names, group.fields(body))
        }
    }
}
