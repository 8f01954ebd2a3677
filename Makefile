# Entry point for all development tasks. Run `make` to list them.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
.PHONY: help setup build dist slurm arm test test-all restricted check fmt lint deny docs site pictures demo zoo matrix servers shop linux exact fuzz nightly macos portable mutants suite-mutation bench raft-benchmark exhaustive rustdoc

CARGO ?= cargo
# Tools are pinned, so that a new release cannot break an old commit.
CARGO_DENY := target/tools/cargo-deny@0.20.2
CARGO_FUZZ := target/tools/cargo-fuzz@0.13.2
CARGO_MUTANTS := target/tools/cargo-mutants@27.1.0
MKDOCS_MATERIAL_VERSION := 9.8.3
SPLITBRAIN := target/release/splitbrain
# Target architecture for `make dist`: the host's, or aarch64.
ARCH := $(shell uname -m)
STATIC := -C target-feature=+crt-static
# Runs per program in `make exact` (about 1,000 runs in total).
REPEATS ?= 60
# Random histories (CASES) and other inputs (PROPTEST_CASES) per test in `make nightly`.
CASES ?= 100000
PROPTEST_CASES ?= 10000
# Round-robin shard for `make mutants`. The default tests every 100th mutant.
SHARD ?= 0/100
# How long `make fuzz` runs each target.
FUZZ_SECONDS ?= 60

help: ## List these targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  make %-15s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

setup: ## Install or report the dependencies of test-all (python3, node, go, ruby, chromium, cc, etcd, Redis)
	@.ci/setup

# Only the last step of the build differs for a static binary, so libraries are compiled once.
build: ## Build target/release/splitbrain
	@.ci/setup build
	@$(CARGO) rustc --release --locked -p splitbrain --bin splitbrain -- $(LINK)
	@echo "built $(SPLITBRAIN)"

dist: ## Build a static binary, tarball, Debian package and wheel in dist/ (ARCH=aarch64)
	@.ci/setup dist
	@rm -rf dist
ifeq ($(ARCH),$(shell uname -m))
	@$(MAKE) --no-print-directory build LINK="$(STATIC)"
	@packaging/package.py $(SPLITBRAIN) dist
else ifeq ($(ARCH),aarch64)
	@.ci/setup cross
	@.ci/cargo-arm rustc --release -p splitbrain --bin splitbrain -- $(STATIC)
	@packaging/package.py target/aarch64-unknown-linux-gnu/release/splitbrain dist
else
	$(error ARCH must be the host architecture or aarch64)
endif
	@packaging/verify dist $(ARCH)

arm: ## Build for 64-bit ARM, and test virtual time in an emulator
	@.ci/setup arm
	@.ci/arm/run

slurm: build ## Run a campaign on a real Slurm installation (installs Slurm, requires root)
	@.ci/slurm $(SPLITBRAIN)

test: ## Run the fast tests, which need only Rust, a C compiler and Python
	@.ci/test --lib --test fast

test-all: setup test ## Install other languages, servers and a browser, and run the slow tests too
	@$(CARGO) test --locked --quiet --workspace --doc
	@.ci/test --test slow --test conformance --test fuzz_targets --test reference

restricted: setup ## Run the tests without each optional feature of the host (WITHOUT="landlock root")
	@.ci/restricted $(WITHOUT)

check: fmt lint site ## Check formatting, lints, links and project conventions
	@$(CARGO) test --locked --quiet --workspace --test fast tidy::
	@echo "check: all checks passed"

rustdoc: ## Build the API documentation, and check its links
	@RUSTDOCFLAGS="-D warnings" $(CARGO) doc --locked --workspace --no-deps --document-private-items

fmt:
	@$(CARGO) fmt --all --check

lint:
	@$(CARGO) clippy --locked --workspace --all-targets --features fuzz-targets -- -D warnings

# Advisories are skipped, because fetching their database fails on machines without network access.
# The bans, licenses and sources checks work offline.
deny: $(CARGO_DENY)
	@$</bin/cargo-deny --locked check bans licenses sources

target/tools/cargo-%:
	@echo "setup: installing $(@F) into target/tools (cargo install)"
	@$(CARGO) install --quiet --debug --locked --root $@ $(@F)

docs: ## Regenerate the reference pages, and the command output shown in the documentation
	@UPDATE_DOCS=1 $(CARGO) test --locked --quiet --workspace --test fast docs::generated:: -- \
		--include-ignored
	@UPDATE_DOCS=1 $(CARGO) test --locked --quiet --workspace --test slow -- \
		--include-ignored _true thirty_submissions

site: target/tools/mkdocs-$(MKDOCS_MATERIAL_VERSION)/bin/mkdocs ## Build the documentation site in target/site, and check its links
	@NO_MKDOCS_2_WARNING=1 $< build
	@echo "site: to browse and search it, run: python3 -m http.server -d target/site"

target/tools/mkdocs-$(MKDOCS_MATERIAL_VERSION)/bin/mkdocs:
	@.ci/setup site
	@echo "setup: installing Material for MkDocs into target/tools (pip install)"
	@python3 -m venv $(@D)/..
	@$(@D)/pip install --quiet --disable-pip-version-check 'mkdocs==1.6.*' \
		mkdocs-material==$(MKDOCS_MATERIAL_VERSION)

pictures: setup build ## Regenerate the screenshots and diagrams in docs/images
	@node .ci/pictures/main.mjs $(SPLITBRAIN)

# Selecting a small test makes Cargo enable the same features of dependencies as for `make test`,
# which can then reuse this build.
demo: ## Grade a correct and a broken counter, and show both tables
	@.ci/setup build
	@$(CARGO) build --locked --workspace --bin splitbrain --test fuzz_targets
	@.ci/demo target/debug/splitbrain

zoo: ## Check that every broken node fails and every correct node passes
	@$(CARGO) test --locked --workspace --test fast --test slow zoo:: -- --include-ignored --nocapture

matrix: ## Test every option, flag, fault and command with every transport (CELL=text)
	@SPLITBRAIN_NIGHTLY=1 .ci/test --test slow matrix::

servers: ## Install the servers of the gallery, and run their scenarios (SEEDS=20)
	@.ci/setup servers
	@rm -f target/skipped.txt
	@PATH="$$PATH:$(CURDIR)/target/tools/mongodb/bin" SEEDS=$(or $(SEEDS),20) \
		SPLITBRAIN_SKIPPED=$(CURDIR)/target/skipped.txt $(CARGO) test --locked \
		--release -p splitbrain --test slow -- --include-ignored scenarios::servers:: other_servers \
		scenarios::applications:: scenarios::self_reports::
	@! grep -s . target/skipped.txt || echo "servers: the tests above were skipped"

shop: build ## Install PostgreSQL and pytest, and test the example application with faults
	@.ci/setup shop
	@$(SPLITBRAIN) test examples/shop/shop.toml --nemesis kill,partition --seed 1

linux: build ## Run the test suites of CPython and Go natively and in virtual time (SUITES="test_socket net")
	@.ci/setup linux
	@.ci/linux/compare $(SPLITBRAIN) $(SUITES)

exact: setup ## Check determinism in seven languages (1,000 runs) and update the results table
	@REPEATS=$(REPEATS) UPDATE_DOCS=1 DATE=$$(date +%F) MACHINE="$$(.ci/machine)" $(CARGO) test \
		--locked --release -p splitbrain --test slow -- --ignored --nocapture a_thousand_repeats
	@$(MAKE) --no-print-directory docs

# No parser has unsafe code, so sanitizers are off and stable Rust is enough. Parsed workloads are
# never freed, hence -fork.
fuzz: build $(CARGO_FUZZ) ## Fuzz the parsers and history checks for a minute each, then the tracer
	@.ci/setup fuzz
	@cd checker && for target in json_lines edn diagram check; do \
		../$(CARGO_FUZZ)/bin/cargo-fuzz run -s none --features link "$$target" -- -max_total_time=$(FUZZ_SECONDS); done
	@harness/fuzz/seed $(SPLITBRAIN)
	@cd harness && ../$(CARGO_FUZZ)/bin/cargo-fuzz run -s none --features link readers -- -max_total_time=$(FUZZ_SECONDS) \
		-fork=1 -timeout=20 -ignore_timeouts=0 -ignore_ooms=0
	@SPLITBRAIN_NIGHTLY=1 $(CARGO) test --locked --workspace --test slow tracer::fuzz -- --nocapture

# The matrix in .github/workflows/nightly.yml lists the same targets.
nightly: help rustdoc deny dist slurm docs pictures zoo matrix servers shop linux restricted exhaustive suite-mutation exact arm macos portable fuzz mutants bench raft-benchmark ## Run everything that the gate leaves out (takes hours)

# Most random-history tests read CASES at compile time. Proptest tests that do not set their own
# case count read PROPTEST_CASES at run time.
exhaustive: setup ## Run the ignored tests, and the property tests with many more cases
	@CASES=$(CASES) PROPTEST_CASES=$(PROPTEST_CASES) EXPLANATION_RUNS=1000 SPLITBRAIN_NIGHTLY=1 \
		.ci/test --tests --release -- --include-ignored
	@SEEDS=20 KILLS=200 $(CARGO) test --locked --release --workspace --test slow -- \
		campaigns:: grading:: workloads:: zoo::exercises:: raft_tutorial

macos: ## Type-check the workspace for macOS on ARM, without linking or compiling C
	@.ci/elsewhere aarch64-apple-darwin

portable: setup ## Run the tests as on macOS: without virtual time, sandbox and prctl, and with `ps`
	@.ci/test --tests --features splitbrain/portable

# Exit codes 2 and 3 mean that mutants survived or timed out. Some always do, so they are only listed.
mutants: $(CARGO_MUTANTS) ## Run mutation tests on the checker (SHARD=0/100)
	@$</bin/cargo-mutants mutants --package splitbrain-checker --shard $(SHARD) \
		--sharding round-robin --output target -- --locked --lib || [[ $$? == [23] ]]

suite-mutation: build ## Run mutation tests on the built-in suites (SUITES="counter raft")
	@status=0; .ci/suite-mutation $(SPLITBRAIN) $(SUITES) || status=$$?; \
		$(MAKE) --no-print-directory docs; exit $$status

raft-benchmark: build ## Measure how soon campaigns find the 17 Raft bugs (SEEDS=10; BASELINE=1 takes hours)
	@.ci/raft-benchmark $(SPLITBRAIN)

bench: build ## Fail if the release binary is slower than before the latest change (BASE=commit)
	@baseline=$$(.ci/bench/baseline $(BASE)) && .ci/bench/compare $(SPLITBRAIN) "$$baseline"
