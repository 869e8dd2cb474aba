# Each target is one script or one command, and installs only what it needs. `make help` lists them.

SHELL := /bin/bash
.DEFAULT_GOAL := help
.PHONY: help setup build install package run check test test-integration release-check live faults fuzz sanitize sim crowd bench format clean

help:
	@echo 'make run               build, then serve a local cluster in the foreground'
	@echo 'make build             build .build/release/quell'
	@echo 'make install           copy program, functions, engine and kit below PREFIX=/usr/local'
	@echo 'make package           a .deb and a tarball for machines without Swift, in .build/packages'
	@echo 'make check             linters, type checkers, unit tests and a smoke test; a debug build'
	@echo 'make check ONLY=NAME   one Swift or Python test; a debug build'
	@echo "make test              Quell's own tests, in short form; INTEGRATION=yes adds the next target"
	@echo 'make test-integration  tests against Postfix, Chromium, Prometheus and other programs'
	@echo 'make release-check     upgrades, old tests, packages and support dates; RELEASES=0.4.0'
	@echo 'make live              all black-box tests at full length, and those marked slow'
	@echo 'make faults            a node that kills itself at each stage of a deploy (in make live)'
	@echo 'make fuzz              libFuzzer on every parser, SECONDS=60 each; TARGET=csv for one'
	@echo 'make sanitize          tests and fuzzers under sanitizers; ONLY=address, thread or fuzz'
	@echo 'make sim               simulated clusters with every fault; SECONDS=600'
	@echo 'make crowd             membership of 100 and 1,000 simulated nodes; NODES, SECONDS'
	@echo 'make bench             speed and size beside Redis, nginx and PostgreSQL; MARKS, ROWS'
	@echo 'make setup             only install: the build dependencies, or those of FOR=test'
	@echo 'make format            format the Swift code'
	@echo 'make clean             remove what was built (a local cluster in .quell/ stays)'

setup:
	@Scripts/setup.sh $(FOR)

build: setup
	@Scripts/build.sh

install: build
	@Scripts/install.sh $(or $(PREFIX),/usr/local)

package: export QUELL_REQUIRE_JAVASCRIPT = yes
package: build
	@Scripts/setup.sh package
	@Scripts/package.sh

run: build
	@exec .build/release/quell dev --dir .quell/dev

check:
	@Scripts/test.sh check "$$ONLY"

test:
	@Scripts/test.sh $(if $(filter yes,$(INTEGRATION)),test-all,test)

test-integration:
	@Scripts/test.sh $@

release-check:
	@Scripts/test.sh $@ "$(RELEASES)"

faults: build
	@Scripts/setup.sh test
	@Scripts/faults.sh

live: build faults
	@Scripts/setup.sh live
	@QUELL_LIVE=full /usr/bin/python3 -m pytest Tests/Live Tests/Conformance -v -s
	@QUELL_LIVE=full Scripts/test.sh check 'SegmentTests|CellAgreementTests'

fuzz: setup
	@Scripts/fuzz.sh $(or $(SECONDS),60) $(TARGET)

sanitize:
	@Scripts/setup.sh test
	@Scripts/sanitize.sh $(ONLY)

sim: setup
	@Scripts/sim.sh $(or $(SECONDS),600)

crowd: setup
	@Scripts/crowd.sh $(NODES) $(SECONDS)

bench: build
	@Scripts/setup.sh bench
	@/usr/bin/python3 Tests/Benchmarks/bench.py $(if $(MARKS),--marks $(MARKS)) \
	    $(if $(ROWS),--rows $(ROWS)) $(if $(JSON),--json $(JSON)) $(ARGS)

format:
	@swift format format --in-place --parallel $$(git ls-files '*.swift')
	@/usr/bin/python3 Scripts/rewrap.py $$(git ls-files '*.swift')

clean:
	@rm -rf .build .build-faults .build-fuzz .build-sim .build-tests
