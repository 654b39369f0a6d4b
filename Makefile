# `make` alone lists what there is. Each target is one line of work; the scripts are in .ci/.

.DEFAULT_GOAL := help
SHELL := bash
STAGE := .ci/stage
MIRROR := python3 .ci/mirror.py
# Tests must not share the machine with a build.
.NOTPARALLEL:

.PHONY: help
help: ## List the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-11s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: run
run: ## Build and start a database on http://localhost:8000 with the tables of e2e/samples
	# What takes long to build and only pays under load is left out.
	cargo run --locked --profile quick -p stator-server --no-default-features --bin stator-node -- dev --manifests e2e/samples

.PHONY: test
test: ## Run unit tests, the simulator, planted defects, and end-to-end tests of one node and a few of a cluster
	@$(STAGE) python .ci/clients
	@.ci/tests first

.PHONY: check
check: test lint deny remaining-tests ## Run `make test`, all lints, and all other tests that need no Kubernetes

.PHONY: remaining-tests
remaining-tests: clients
	@$(STAGE) test-scripts .venv/bin/pytest --quiet -p no:cacheprovider --junit-xml target/nextest/scripts/junit.xml .ci
	@.ci/tests rest

.PHONY: planted
planted: ## Make defects on purpose, one after the other, and have the simulator find each
	@$(STAGE) planted $(MIRROR) cargo test --locked --workspace --test planted -- --nocapture

.PHONY: lint
lint: ## Check format, lints and types in all languages, links, and generated figures; changes no source
	@$(STAGE) format cargo fmt --all --check
	@$(STAGE) lint .ci/lint
	@$(STAGE) links python3 .ci/links.py
	@$(STAGE) pages python3 .ci/acceptance/pages.py --check
	@$(STAGE) clippy $(MIRROR) cargo clippy --locked --workspace --all-targets -- -D warnings

.PHONY: fix
fix: ## Format the code, apply the fixes that clippy is sure of, and write the pages of figures
	cargo clippy --fix --allow-dirty --allow-staged --workspace --all-targets
	cargo fmt --all
	python3 .ci/acceptance/pages.py

.PHONY: deny
deny: ## Check licences, sources and duplicates of dependencies
	@$(STAGE) deny .ci/tools deny --log-level error check bans licenses sources

.PHONY: advisories
advisories: ## Check dependencies against the RustSec database (fetches it)
	@.ci/advisories

.PHONY: optimized
optimized: ## Build all programs as images and packages have them, in target/optimized
	@$(STAGE) node .ci/optimize
	@$(STAGE) operator cargo build --release --locked -p stator-operator
	@$(STAGE) cli cargo build --release --locked -p stator-cli
	@install target/release/{stator-operator,stator} target/optimized

.PHONY: packages
packages: optimized ## Make a wheel and an archive of the programs in target/packages
	@$(STAGE) packages .ci/release/packages target/packages target/optimized

.PHONY: release
release: ## Write archive, wheel, npm package, images, chart and install.yaml to target/dist (PGO=off is faster)
	@.ci/release/build

.PHONY: accept
accept: ## Run the long tests, and write docs/internals/evidence.md (ARGS="--candidate HEAD --minutes 60"; see .ci/accept --help)
	@.ci/accept $(ARGS)

.PHONY: soak
soak: clients ## Repeat the crash test and random operations with new seeds until one fails
	@.ci/soak

MINUTES ?= 5
.PHONY: fuzz
fuzz: ## Fuzz readers of foreign bytes, guided by coverage, each for MINUTES=5
	@.ci/fuzz each $(MINUTES)

.PHONY: bench
bench: ## Measure the optimised node, and write docs/reference/BENCHMARKS.md (ARGS as for accept)
	@.ci/accept --bench $(ARGS)

PROFILE ?= dev
.PHONY: cluster
cluster: ## Start a Kubernetes cluster of three zones with what is built here (CLUSTER=NAME for one more)
	@$(STAGE) cluster e2e/cluster/up
	@$(STAGE) install e2e/cluster/install $(PROFILE)

.PHONY: e2e
e2e: ## Run the tests on that cluster that CI runs (TESTS=NAME for others)
	@$(STAGE) e2e e2e/cluster/test $(TESTS)

.PHONY: cluster-down
cluster-down: ## Delete it
	@e2e/cluster/down

.PHONY: clients
clients: ## Make ready the AWS clients that the tests run, and sample data
	@$(STAGE) clients .ci/clients all
