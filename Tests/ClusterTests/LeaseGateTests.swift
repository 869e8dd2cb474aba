// Which leases reach checks.

import Cluster
import Suppression
import Testing

private let lease: Lease = Lease(asOfNanos: 100, generation: 1)

private func gate(_ condition: WritableKeyPath<LeaseGate, Bool>) -> LeaseGate {
    var gate = LeaseGate()
    gate[keyPath: condition] = true
    return gate
}

@Suite struct LeaseGateTests {
    @Test("a healthy node passes its lease on unchanged")
    func open() {
        #expect(LeaseGate().admit(lease) == lease)
        #expect(LeaseGate().admit(.void) == .void)
    }

    @Test("each condition alone keeps the lease from checks")
    func closed() {
        #expect(gate(\.isEvicted).admit(lease) == .void)
        #expect(gate(\.awaitsAcceptance).admit(lease) == .void)
        #expect(gate(\.suspectsLostWrites).admit(lease) == .void)
        #expect(gate(\.hasLostTime).admit(lease) == .void)
    }

    @Test("a voter with damaged settings takes part in neither phase of a vote")
    func votes() {
        let ballot: Ballot = Ballot(round: 1, node: NodeID(raw: 1))
        let voters: VoterSet = VoterSet(generation: 2, slots: [])
        for message: Message in [.prepare(generation: 2, ballot), .accept(ballot, voters)] {
            #expect(LeaseGate().mayAnswer(message))
            #expect(!gate(\.hasDamagedSettings).mayAnswer(message))
        }
    }

    @Test("only lost writes and lost time make the lease itself untrustworthy")
    func trust() {
        #expect(gate(\.isEvicted).trustsLease && gate(\.awaitsAcceptance).trustsLease)
        #expect(!gate(\.suspectsLostWrites).trustsLease && !gate(\.hasLostTime).trustsLease)
    }
}
