#!/bin/bash
# A simulation campaign: whole clusters in simulated time, one seed after the other.
#
#   Scripts/sim.sh [SECONDS [FIRST_SEED]]      default 600 seconds, from seed 1000000
#   Scripts/sim.sh bugs [SEEDS [BUG]]          each bug on purpose, or one: the first seed of 1,000
#                                              that finds it, its time, and the smallest failure
#   Scripts/sim.sh build                       builds the simulations that CI runs
#   Scripts/sim.sh test [ARGUMENT...]          runs them, with these arguments for `swift test`
#
# Ends with a summary. Fails when a seed breaks a promise, or when a named rare state was never
# reached: a campaign that reached less proves less than it says. QUELL_SEED=n with
# `swift test --filter SimulatorTests` runs one seed again.
#
# Built optimised, which is fifteen times as fast, in a package of its own (.build-sim) with only
# the targets it needs. `bugs` and `test` share a second build, with seeded bugs and assertions.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=Scripts/swift.sh
. Scripts/swift.sh

root=$PWD
mkdir -p .build-sim/Sources .build-sim/Tests
for target in Sources/Suppression Sources/Cluster Tests/Simulator Tests/Crowd; do
    ln -sfn "$root/$target" ".build-sim/$target"
done
cat >.build-sim/Package.swift <<'PACKAGE'
// swift-tools-version: 6.2
import PackageDescription

let settings: [SwiftSetting] = [
    .swiftLanguageMode(.v6), .strictMemorySafety(), .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("InternalImportsByDefault"),
]
let package = Package(
    name: "campaign",
    targets: [
        .target(name: "Suppression", swiftSettings: settings),
        .target(name: "Cluster", dependencies: ["Suppression"], swiftSettings: settings),
        .testTarget(
            name: "SimulatorTests", dependencies: ["Cluster", "Suppression"],
            path: "Tests/Simulator", exclude: ["Seeds.txt"], swiftSettings: settings),
        .testTarget(
            name: "CrowdTests", dependencies: ["Cluster", "Suppression"],
            path: "Tests/Crowd", exclude: ["Entry"], swiftSettings: settings),
    ]
)
PACKAGE
cd .build-sim
flags=("${build_system[@]}" -c release -Xswiftc -enable-testing)
checked=("${flags[@]}" -Xswiftc -DDEBUG -Xswiftc -assert-config -Xswiftc Debug
    -debug-info-format none --scratch-path .build-bugs)
case ${1:-} in
build) exec swift build "${checked[@]}" --build-tests ;;
test) exec swift test "${checked[@]}" --skip-build --disable-xctest "${@:2}" ;;
bugs)
    swift build "${checked[@]}" --build-tests 2>&1 | tail -1
    [[ -z ${3:-} ]] || export QUELL_BUG=$3
    QUELL_BUG_SEEDS=${2:-1000} exec swift test "${checked[@]}" --skip-build --disable-xctest \
        --no-parallel --filter SimulatorTests/seededBugs
    ;;
esac
swift build "${flags[@]}" --build-tests 2>&1 | tail -1
seconds=${1:-600}
QUELL_SIM_SECONDS=$seconds QUELL_SIM_FIRST=${2:-1000000} timeout $((seconds + 120)) \
    swift test "${flags[@]}" --skip-build --disable-xctest --filter SimulatorTests/campaign 2>&1 |
    grep -vE '^(◇|✔ (Suite|Test ")|↳ T)'
