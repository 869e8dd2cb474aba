// How many failures a cluster tolerates, and which findings say why.

import Suppression
import Testing

@testable import Cluster

@Suite struct ClusterHealthTests {
    /// Judges voters numbered from 1, with one letter of `zones` for each.
    private func judge(
        _ zones: String,
        joining: Set<Int> = [],
        idle: Set<Int> = [],
        cut: Set<Int> = []
    ) -> HealthReport {
        var slots: [VoterSlot] = []
        var members: [ClusterHealth.Member] = []
        for (n, zone) in zip(1..., zones) {
            let (id, name): (NodeID, String) = (NodeID(raw: UInt64(n)), "n\(n)")
            let side: VoterSlot.Side = joining.contains(n) ? .joining : .staying
            let epoch: Epoch = Epoch(raw: 1)
            slots.append(
                VoterSlot(name: name, node: id, lowestEpoch: epoch, zone: "\(zone)", side: side)
            )
            var report: HealthReport = HealthReport()
            report.votingGeneration = idle.contains(n) ? 1 : 2
            for other in 1...zones.count where cut != [n, other] {
                report.connectedVoters.append(NodeID(raw: UInt64(other)))
            }
            var member = ClusterHealth.Member(id: id, name: name, state: .alive)
            member.report = report
            members.append(member)
        }
        return ClusterHealth(voters: VoterSet(generation: 2, slots: slots), members: members)
            .report(nowMillis: 0)
    }

    private func summary(_ report: HealthReport) -> String {
        "\(report.toleratedFailures ?? -1) " + report.findings.map(\.cause).joined(separator: ",")
    }

    @Test("healthy voters tolerate what their number promises")
    func healthy() {
        #expect(summary(judge("a")) == "0 ")
        #expect(summary(judge("aaa")) == "1 ")
        #expect(summary(judge("aabbc")) == "2 ")
    }

    @Test("running voters are not enough")
    func weakened() {
        #expect(summary(judge("abc", cut: [2, 3])) == "0 voters_apart,tolerance")
        #expect(summary(judge("abcde", cut: [2, 3])) == "2 voters_apart")
        #expect(summary(judge("abcde", idle: [4])) == "1 tolerance")
        #expect(summary(judge("abc", joining: [2, 3])) == "0 voter_change")
        #expect(summary(judge("aab")) == "0 zones")
    }

    @Test("a report travels in a profile")
    func bytes() throws {
        var profile: NodeProfile = NodeProfile(
            name: "n1",
            publicURL: "",
            isAdminExposed: false,
            hasBackupsOnDataDisk: false
        )
        profile.health = judge("abc", cut: [1, 2])
        profile.health?.connectedVoters = [NodeID(raw: 7)]
        let frame: [UInt8] = PeerNotice.profile(profile).encoded
        let read: PeerNotice = try PeerNotice(decoding: frame.span)
        #expect(read == .profile(profile))
    }
}
