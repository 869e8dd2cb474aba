// Functions that belong to tenants: their limits and bytes, and the caps of several rules.

import Suppression
import Testing

@testable import Cluster

@Suite struct RuleOwnerTests {
    @Test("a tenant's functions take no room from another tenant, nor from shared functions")
    func room() {
        var story = RolloutStory.linked(3)
        let count = Limits.tenantFunctionsCount
        for n in 0..<3 * count { story.publish(UInt8(n + 1), "t\(n / count)/f\(n)", at: 1) }
        for site in story.sites {
            #expect(site.machine.notices.count == 3 * count)
            #expect(!site.machine.hasRoom(for: "t0/other"))
            #expect(site.machine.hasRoom(for: "t3/other"))
            #expect(site.machine.hasRoom(for: "other"))
        }
    }

    @Test("lists of any length read back", arguments: [254, 255, 256, Limits.trialReportsCount])
    func longLists(count: Int) throws {
        let report = TrialReport(name: "a/b", generation: 1, digest: RolloutStory.digest(1))
        let lists: [RolloutMessage] = [
            .have(Array(repeating: RolloutStory.notice(1), count: count)),
            .report(Array(repeating: report, count: count)),
        ]
        for list in lists {
            var bytes: [UInt8] = []
            Message.rollout(list).encode(into: &bytes)
            #expect(try Message(decoding: bytes.span) == .rollout(list))
        }
    }

    @Test("the longest list of artifacts fits into a frame")
    func longestList() {
        var notice = RolloutStory.notice(1, String(repeating: "a", count: Limits.nameBytes))
        notice.state = .failed(String(repeating: "a", count: Limits.failureWordsBytes))
        var bytes: [UInt8] = []
        Message.rollout(.have(Array(repeating: notice, count: Limits.artifactsCount)))
            .encode(into: &bytes)
        #expect(bytes.count < 1_000_000)
    }

    @Test("a key covers the functions that it names for its own tenant only")
    func covers() throws {
        var right = try #require(DeployRight(publicKey: [1], functions: ["check"]))
        #expect(right.covers("check") && !right.covers("acme/check") && !right.covers("/check"))
        right.tenant = "acme"
        var bytes: [UInt8] = []
        right.encode(into: &bytes)
        var cursor = ByteCursor()
        let read = try DeployRight(bytes.span, at: &cursor)
        #expect(read == right)
        #expect(read.covers("acme/check") && !read.covers("shop/check") && !read.covers("acme/x"))
    }

    @Test("each rule has its own counts, which erasure finds by the tenant alone")
    func stores() {
        let tenant = TenantID(raw: 7)
        let old = StateStoreID(tenant: tenant, function: Array("check".utf8), minutes: 60)
        let all = ["check", "a", "acme/check"].map {
            StateStoreID(tenant: tenant, rule: Array($0.utf8), minutes: 60)
        }
        #expect(all[0] == old && Set(all).count == 3)
        #expect(
            all.allSatisfy { $0.tenantBits == old.tenantBits && $0.lifetimeMillis == 3_600_000 }
        )
    }
}
