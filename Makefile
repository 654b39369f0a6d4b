# `make` alone lists what there is. Each target is one line of work; the scripts are in .ci/.

.DEFAULT_GOAL := help
STAGE := .ci/stage
SCRIPTS := .ci/run .ci/stage .ci/tools .ci/advisories .ci/clients .ci/planted .ci/accept .ci/release .ci/soak .ci/fuzz \
	.ci/dynoxide .ci/terraform .ci/stores .ci/key-services .ci/image-root .ci/optimize .ci/packages e2e/clients/scenario.sh \
	$(addprefix e2e/cluster/,lib up volume down enter images prometheus moto install test aws next-format offline/docker offline/system offline/node-image \
	offline/runc-bounded offline/pod-network offline/programs/build)

.PHONY: help
help: ## List the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-11s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: run
run: ## Build and start a database on http://localhost:8000 with the tables of e2e/samples
	# What takes long to build and only pays under load is left out.
	cargo run --locked --profile quick -p stator-server --no-default-features --bin stator-node -- dev --manifests e2e/samples

.PHONY: test
test: lint clients planted ## Run every test and check that a change can break (what CI runs)
	# End-to-end tests wait for their nodes half of the time.
	@RUST_TEST_THREADS=$$(($$(getconf _NPROCESSORS_ONLN) * 2)) \
	  $(STAGE) tests cargo test --locked --workspace --no-fail-fast --lib --bins --test it

.PHONY: planted
planted: ## Make defects on purpose, one after the other, and have the simulator find each
	@$(STAGE) planted .ci/planted

.PHONY: lint
lint: clients ## Check format, lints and scripts; writes nothing
	@$(STAGE) format cargo fmt --all --check
	@$(STAGE) clippy cargo clippy --locked --workspace --all-targets -- -D warnings
	@$(STAGE) shellcheck .venv/bin/shellcheck --external-sources $(SCRIPTS)

.PHONY: fix
fix: ## Format the code and apply the fixes that clippy is sure of
	cargo clippy --fix --allow-dirty --allow-staged --workspace --all-targets
	cargo fmt --all

.PHONY: deny
deny: ## Check licences, sources and duplicates of dependencies (needs `make tools`)
	@$(STAGE) deny cargo deny --log-level error check bans licenses sources

.PHONY: advisories
advisories: ## Check dependencies against the RustSec database (needs `make tools`, fetches it)
	@.ci/advisories

.PHONY: optimized
optimized: ## Build both programs as images and packages have them, in target/optimized
	@$(STAGE) node .ci/optimize
	@$(STAGE) operator cargo build --release --locked -p stator-operator
	@install target/release/stator-operator target/optimized

.PHONY: packages
packages: optimized ## Make a wheel and an archive of the programs in target/packages
	@$(STAGE) packages .ci/packages target/packages target/optimized

.PHONY: accept
accept: clients optimized ## Run the tests at the counts of acceptance and write docs/evidence.md
	@.ci/accept

.PHONY: soak
soak: clients ## Repeat the crash test and random operations with new seeds until one fails
	@.ci/soak

MINUTES ?= 5
.PHONY: fuzz
fuzz: ## Fuzz readers of foreign bytes, guided by coverage, each for MINUTES=5
	@.ci/fuzz each $(MINUTES)

.PHONY: bench
bench: ## Measure the optimised node against bare programs and write docs/BENCHMARKS.md
	@$(STAGE) build .ci/optimize
	@$(STAGE) peer .ci/dynoxide
	@$(STAGE) bench cargo run --release --locked --quiet -p stator-bench -- run \
	  --node target/optimized/stator-node --page docs/BENCHMARKS.md

PROFILE ?= dev
.PHONY: cluster
cluster: ## Start a Kubernetes cluster of three zones with what is built here (CLUSTER=NAME for one more)
	@$(STAGE) cluster e2e/cluster/up
	@$(STAGE) install e2e/cluster/install $(PROFILE)

# Those that take long are left to `make accept`: with them, CI needs more than its 90 minutes on a slow machine.
TESTS ?= --skip accept:: --skip chart:: --skip claims:: --skip deletion:: --skip mirrors:: --skip nodes_come_and_go
.PHONY: e2e
e2e: ## Run the shorter tests on that cluster (TESTS= for all)
	@$(STAGE) e2e e2e/cluster/test $(TESTS)

.PHONY: cluster-down
cluster-down: ## Delete it
	@e2e/cluster/down

.PHONY: clients
clients: ## Make ready the AWS clients that the tests run, shellcheck and sample data
	@$(STAGE) clients .ci/clients

.PHONY: tools
tools: ## Install cargo-deny if it is missing
	@$(STAGE) tools .ci/tools
