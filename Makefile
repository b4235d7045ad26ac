# The only entry point: developers and CI use the same targets.
# macOS has make 3.81, which ignores .SHELLFLAGS.
SHELL := /usr/bin/env bash -euo pipefail
.DEFAULT_GOAL := help
# No target is a file.
.PHONY: $(shell sed -n 's/^\([a-z0-9-]*\):.*/\1/p' Makefile)

# Empty if the switch of this name is off.
on = $(filter-out 0 n N no No NO false False FALSE off Off OFF,$($1))
CARGO ?= cargo
TARGET := $(or $(CARGO_TARGET_DIR),target)/debug
RELEASE := $(or $(CARGO_TARGET_DIR),target)/release
# Private servers for a command. Servers that the environment names are used instead.
TESTBED := $(TARGET)/testbed exec --
E2E = $(TESTBED) $(CARGO) test --workspace --test e2e -- --include-ignored --nocapture

# Where scripts/setup.sh puts what it builds.
TOOLS := $(or $(TERCET_CACHE),$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/tercet)/bin
WITH_TOOLS := PATH="$$PATH:$(TOOLS)"

# Data for incremental builds slows down the first build, and takes gigabytes. The targets that follow an edit keep
# cargo's default, so that they share their build with a plain `cargo test`.
demo test lab package features: export CARGO_INCREMENTAL ?= 0
# With huge pages for its allocator, rustc needs about a tenth less time. Only Linux has them.
ifeq ($(shell uname -s),Linux)
export MALLOC_CONF ?= thp:always,metadata_thp:always
endif
# If the setup has just installed Rust, the shell does not know it yet.
RUST_BIN := $(or $(CARGO_HOME),$(HOME)/.cargo)/bin
export PATH := $(if $(findstring $(RUST_BIN),$(PATH)),,$(RUST_BIN):)$(PATH)

## Every day

RELAY ?= relay
WITH_DEBEZIUM := $(if $(filter-out relay debezium,$(RELAY)),$(error RELAY must be relay or debezium),$(filter debezium,$(RELAY)))
BROKER ?= $(if $(WITH_DEBEZIUM),kafka,embedded)
WITH_JAEGER := $(call on,JAEGER)
demo: ## Place thirteen orders that finish in different ways, then audit [KEEP=1: keeps running; JAEGER=1: the same, with traces; ONLY=expired: one order; FULL=1: prints everything; BROKER=kafka; RELAY=debezium]
	@scripts/setup.sh demo $(or $(WITH_DEBEZIUM),$(BROKER)) $(if $(WITH_JAEGER),jaeger)
	$(CARGO) build --package tercet-cli --no-default-features --features harness $(if $(call on,KEEP)$(WITH_JAEGER),--features console --features labs --features workbooks)
	@$(TARGET)/tercet demo --broker $(BROKER) --relay $(RELAY) $(if $(call on,KEEP),--keep) $(if $(WITH_JAEGER),--jaeger) $(if $(call on,FULL),--full) $(if $(ONLY),--scenario $(ONLY))

# The tests create and drop hundreds of databases, so their servers keep the files in memory if 4 GB are free there.
# Only the servers: tests also run programs from their temporary folder, which /dev/shm may forbid.
TEMPORARY := $(or $(TMPDIR),/tmp)
SERVER_FILES = $(or $(shell df -Pk /dev/shm 2>/dev/null | awk 'NR == 2 && $$4 > 4000000 { print "/dev/shm" }'),$(TEMPORARY))
test test-workspace: export TERCET_CONTAINERS = $(shell scripts/setup.sh containers)
# testcontainers reads no Docker context. Docker prints DOCKER_HOST here if that is set.
IN_DOCKER = DOCKER_HOST="$$(docker context inspect -f '{{.Endpoints.docker.Host}}' || echo "$${DOCKER_HOST:-unix:///var/run/docker.sock}")"
SUITE_RUN = $(if $(TERCET_CONTAINERS),$(IN_DOCKER) $(CARGO) run --quiet --package tercet-testbed --features containers -- exec --,TMPDIR="$(SERVER_FILES)" $(TESTBED)) \
  env TMPDIR="$(TEMPORARY)" $(TARGET)/suite
test: setup ## Test the three services and their libraries, and orders end to end, on real PostgreSQL and Kafka: local ones, or else in Docker
	@$(CARGO) build --workspace --bin tercet --bin testbed --bin suite --test mission
	@$(SUITE_RUN) --mission

# With the features of the tests, so that it shares the dependencies of clippy.
RUSTDOC_BUILD = RUSTDOCFLAGS="-D warnings" $(CARGO) doc --workspace --no-deps --quiet \
  --features testing,tokio/test-util

lint: setup-build proto ## rustfmt, clippy and rustdoc with warnings denied, shellcheck, go vet, actionlint, ruff, mypy, tsc, buf lint and breaking
	@$(WITH_TOOLS) scripts/lint.sh
	$(RUSTDOC_BUILD)

fmt: ## Format everything
	$(CARGO) fmt --manifest-path examples/trips/Cargo.toml
	$(CARGO) fmt --manifest-path examples/market/Cargo.toml
	$(CARGO) fmt --all
	$(CARGO) fmt --manifest-path mini/Cargo.toml
	$(CARGO) fmt --manifest-path e2e/library-bench/Cargo.toml

WITH_TLS := $(call on,TLS)
WITH_OBSERVABILITY := $(call on,OBSERVABILITY)
OVERLAY := $(if $(WITH_TLS),tls,$(WITH_DEBEZIUM))
up: ## Run the system in Docker, with Kafka and Jaeger; returns when it is ready [TLS=1: with TLS and JWTs; OBSERVABILITY=1: with Prometheus and Grafana; RELAY=debezium; TERCET_PROFILE=release: optimised programs]
	$(if $(and $(WITH_TLS),$(WITH_DEBEZIUM)),$(error RELAY=debezium has no Compose file for TLS: leave one of the two out))
	@scripts/requirements.sh compose buildx
	$(if $(WITH_TLS),scripts/local-credentials.sh)
	docker compose $(if $(OVERLAY),-f docker-compose.yml -f docker-compose.$(OVERLAY).yml) $(if $(WITH_OBSERVABILITY),--profile observability) up -d --build --wait --remove-orphans
	@echo "orders: localhost:$${ORDER_GRPC_PORT:-50051}, as JSON: localhost:$${ORDER_HTTP_PORT:-8081}, console: http://localhost:$${CONSOLE_PORT:-8080}, traces: http://localhost:$${JAEGER_PORT:-16686}; first steps: $(if $(WITH_TLS),docs/operate/access.md,docs/getting-started.md)"
	$(if $(WITH_OBSERVABILITY),@echo "dashboard: http://localhost:$${GRAFANA_PORT:-3000}; alerts: http://localhost:$${PROMETHEUS_PORT:-9090}/alerts")

down: ## Stop the system in Docker [DATA=drop: also delete its data]
	docker compose -f docker-compose.yml -f docker-compose.debezium.yml --profile observability down $(if $(filter drop,$(DATA)),--volumes)

help: ## This list
	@awk -f scripts/help.awk Makefile

## Build and run

setup: ## Check the programs that the demo and the tests need without Docker, and offer to install the missing ones
	@scripts/setup.sh test

setup-build:
	@scripts/setup.sh build

build: setup-build ## Build every binary (debug)
	$(CARGO) build --workspace --bins

# mini is not a member of the workspace. With the labs' example it gets the features of the tests, and shares their build.
BUILD_MINI = $(CARGO) build --package tercet-labs --package tercet-mini --bins --example listings

# One build for everything that is run afterwards, to use all cores. Every call covers the whole
# workspace: `-p` would resolve features differently, and build dependencies again.
build-tests: setup
	@$(CARGO) build --workspace --bins --examples --tests
	@$(BUILD_MINI)

build-release: setup
	$(CARGO) build --release --package tercet-cli

lab: ## List the labs, which show why each protection is needed [NAME=oversell: runs one; NAME=--all]
	@scripts/setup.sh demo
	$(CARGO) build --package tercet-cli --no-default-features --features harness,labs
	@$(TARGET)/tercet lab $(if $(filter command line,$(origin NAME)),$(NAME))

BUILD_LISTINGS = $(BUILD_MINI) --package tercet-testbed
listings-demo: setup ## Start the programs of mini/ without Docker, and place an order that is confirmed, one that is declined and one that is refunded
	$(BUILD_LISTINGS)
	@$(TESTBED) sh -c 'POSTGRES_URL=$$TERCET_TEST_POSTGRES_URL exec "$$0"' $(TARGET)/demo

storefront: ## Start the example shop at http://127.0.0.1:8000, on a running system [ORDER_HTTP_ADDR=127.0.0.1:8081; STOREFRONT_PORT=8000; STRIPE_PUBLISHABLE_KEY=pk_…]
	@scripts/setup.sh storefront
	@$(TOOLS)/storefront-python examples/storefront/shop.py

## More tests

test-workspace: build-tests ## Also the SDK, the tools, the labs, the docs and more end-to-end tests: all of `cargo test --workspace` [REST=1: without the tests of `make test`]
	@$(SUITE_RUN) $(if $(call on,REST),--others)

test-all: build-tests ## Also the slow tests, and those that need Jaeger, Stripe's mock, Prometheus or a browser [REST=1: only these]
	@$(TESTBED) $(TARGET)/suite $(if $(call on,REST),--rest,--all)

e2e: build-tests ## Only the end-to-end tests that are not slow, with their output
	$(TESTBED) $(CARGO) test --workspace --test e2e -- --nocapture

compose-e2e: up ## Test the system in Docker: the examples of getting started, and end-to-end tests that only place orders
	$(WITH_TOOLS) scripts/compose-e2e.sh

mini-e2e: setup-build ## Follow the README and the guide of mini/, each in a copy of that folder; needs Docker
	@scripts/requirements.sh compose buildx
	@scripts/setup.sh grpcurl
	$(WITH_TOOLS) $(CARGO) test --workspace --test e2e -- --ignored --test-threads 1 compose::mini::

IMAGES ?= localhost
k8s-e2e: ## Install, scale, upgrade and roll back under load, on kubectl's cluster [LOAD="kind load docker-image"; or IMAGES=REGISTRY LOAD="docker push"]
	@deploy/test/cluster-is-for-tests.sh
	deploy/test/images.sh $(IMAGES) $(LOAD)
	deploy/test/e2e.sh $(IMAGES)

stripe-check: build ## Place orders with Stripe's test cards, and check what the simulator assumes; needs PAYMENT_GATEWAY_URL and a sandbox's PAYMENT_GATEWAY_KEY
	@scripts/setup.sh base
	@$(TARGET)/stripe-check

drill: build-tests ## Finish 500 stuck orders from the console alone, and from the CLI alone; each must take under two minutes
	@scripts/setup.sh browser
	TERCET_SOAK=yes $(E2E) console::drill::stuck_orders --test-threads 1

# It builds the same crates again for each bug, so incremental builds pay even in CI.
mutants: setup ## Insert known bugs, one at a time: the test for each must fail [ONLY=outbox: only bugs with this in their file or name]
	$(CARGO) build --package tercet-mutants --package tercet-testbed
	CARGO_INCREMENTAL=1 $(TESTBED) $(TARGET)/mutants "$(ONLY)"

## Faults and long runs

# Four systems for the shop's crashes, and one for the SDK's.
crash-matrix: export TERCET_E2E_SYSTEMS ?= 5
crash-matrix: build-tests ## Crash a process at every crash point [TERCET_CRASH_ONLY=outbox.mark: only at these]
	$(E2E) crash_matrix::

restore-matrix: build-tests ## Restore each set of databases after each step of a fixed story [TERCET_RESTORE_ONLY=order+payment,busy; TERCET_RESTORE_SEED=N]
	$(E2E) recover::matrix::

histories: build-tests ## Play generated histories, without and with a restore [TERCET_HISTORIES=N; TERCET_HISTORIES_SEED=N; TERCET_HISTORIES_RESTORE=order,order+payment; TERCET_HISTORIES_SHRINK=ROUNDS; ONLY=with_a_restore]
	$(E2E) recover::histories::$(ONLY)

interleavings: ## Check two orders for the last unit, and outside calls, in every interleaving; needs 5 GB of memory [ARGS="--direct 1 --hold 0 --outside 2": the most faults]
	$(CARGO) run --package tercet-interleavings -- $(or $(ARGS),--direct 1 --hold 1 --outside 3)

kill: build-tests ## kill -9 random services while orders run [TERCET_KILL_SEED=N: repeats a run]
	$(E2E) kill::

trips: build-tests ## Lint and build examples/trips outside the workspace, run 1,000 sagas under kill -9, then split it
	$(E2E) trips:: --test-threads 1

market: build-tests ## Lint and build examples/market, and sell 600 orders at a rate-limited courier under kill -9 and a deployment
	$(E2E) market::

mistakes: build-tests ## Run the SDK's fault test on twenty planted mistakes, and on the correct program with both transports
	$(TESTBED) $(CARGO) test --package tercet-sdk --test it mistakes:: -- --ignored

# Not from the environment, where such common names may mean something else.
listings: PROGRAM :=
listings: RULES :=
listings: export TERCET_LISTINGS_PROGRAM = $(PROGRAM)
listings: setup ## Run the book's listings under crashes, races and faulty cards [PROGRAM="python3 /abs/driver.py": a port of them; RULES=all or NAME: without each rule, a test must fail]
	$(if $(and $(PROGRAM),$(RULES)),$(error RULES changes the Rust listings, not a PROGRAM: leave one of the two out))
	$(BUILD_LISTINGS)
	TERCET_LISTINGS_RULES="$(RULES)" $(TESTBED) $(CARGO) test --package tercet-labs --test it -- \
	  --include-ignored $(if $(RULES),--nocapture each_rule_is_needed,listings:: $(if $(PROGRAM),,mechanisms:: trio:: --skip jaeger))

mixed: build-tests ## 5,000 orders of all kinds while payment-service is killed ten times, then audit and reconcile [RELAY=debezium: Kafka Connect is killed too]
	TERCET_SOAK=yes $(E2E) mixed::mixed_orders_finish_while_$(or $(WITH_DEBEZIUM),payment)

# A short run has debug builds. At their default rate they use two cores fully, and then no backlog ever ends.
CHAOS_LONG := --faults 300 --orders 50000 --rate 25 --programs $(RELEASE)
chaos: $(if $(call on,SHORT),build-tests,build build-release) $(if $(BASE),bench-base) ## 300 faults in a cluster under 50,000 orders, in release; about 35 minutes [SHORT=1: each kind once; SEED=N; BASE=COMMIT: beside that release; RELAY=debezium; ARGS="--bug asynchronous-standby"]
	@scripts/setup.sh $(or $(WITH_DEBEZIUM),kafka)
	@scripts/setup.sh chaos
	$(TARGET)/chaos $(if $(call on,SHORT),--seed 1 --rate 2,$(CHAOS_LONG)) $(if $(SEED),--seed $(SEED)) $(if $(BASE),--base "$$(scripts/bench.sh base)") $(addprefix --,$(WITH_DEBEZIUM)) $(ARGS)

fuzz: export TERCET_FUZZ_INPUTS ?= 100000
fuzz: export TERCET_FUZZ_SEED ?= $(shell date +%s)
fuzz: build-tests ## Send 100,000 malformed calls to real services [TERCET_FUZZ_INPUTS=N; TERCET_FUZZ_SEED=N: repeats a run]
	$(E2E) fuzz::

soak: build-tests ## Long tests: 200,000 random saga runs and simulations [TERCET_WORLD_SEED=N: repeats one], restarting consumers and relays, hot SKUs, a long outage
	PROPTEST_CASES=200000 TERCET_WORLD_SEEDS=200000 $(CARGO) test --workspace --test it -- --include-ignored random_runs:: simulation::
	TERCET_SOAK=yes $(TESTBED) $(CARGO) test --workspace --lib --test it -- --include-ignored --nocapture --test-threads 1 \
	  churn:: first_publications suspended_broker:: backlog:: baskets:: races:: many_sweepers hot_sku::
	TERCET_SOAK=yes $(E2E) broker_outage::

## Checks

check-all: ## Every check, without sampling; several hours, but it continues where it stopped [JOBS=lint,crashes: only these; JOBS=list]
	@.ci/run --all $(if $(filter command line,$(origin JOBS)),$(JOBS))

proto: ## buf lint, and buf breaking against the last release
	@scripts/setup.sh buf
	@scripts/buf.sh lint proto
	@releases=$$(scripts/releases.sh); git archive "$${releases%% *}:proto" | scripts/buf.sh breaking proto --against '-#format=tar'

chart: ## Check the Helm chart, without a cluster
	@scripts/setup.sh helm
	@scripts/setup.sh prometheus
	@$(WITH_TOOLS) deploy/test/chart.sh

deny: setup-build ## Check the dependencies' licences and sources, and the banned crates [ADVISORIES=1: also known vulnerabilities, from GitHub]
	@scripts/setup.sh deny
	$(TOOLS)/cargo-deny --locked check licenses bans sources $(if $(call on,ADVISORIES),advisories)

package: setup-build ## Compile each crate from its package
	scripts/packages.sh

features: setup-build ## Compile the libraries with each feature alone
	scripts/features.sh

installs: build-tests ## Build and run each main library's example outside the workspace, with only its README's install lines [ONLY=inbox,outbox]
	TERCET_INSTALLS=$(ONLY) $(E2E) installs::

# In check-all, not in lint: with DBOS the dependencies have other features, and are compiled again.
lint-library-bench: setup-build
	scripts/bench.sh cargo_for_libraries clippy --all-features -- -D warnings

## Generated files

samples: ## Rewrite the golden samples of the events
	UPDATE_SAMPLES=1 $(CARGO) test -q -p tercet-contracts --test samples

settings: build-tests ## Rewrite docs/reference/settings.md from the programs' help
	UPDATE_SAMPLES=1 $(CARGO) test -q --workspace --test e2e settings_page::page_is

book: setup-build ## Build the manual and the libraries' rustdoc as a site, in target/book/html [SOURCE_URL=https://HOST/OWNER/NAME/blob/main: where links to the code lead]
	@scripts/setup.sh mdbook
	$(RUSTDOC_BUILD)
	@$(WITH_TOOLS) python3 docs/book/build.py $(dir $(TARGET)) $(SOURCE_URL)

## Benchmarks

bench: setup ## Measure capacity, overload, outages and latency, in release [PEER=dbos or PROGRAM; BASE=COMMIT; SCENARIO=capacity,drain; ORDERS=3000; OLD_ORDERS=5000000; BACKLOG=1000000; ARGS="--seconds 24"] [SCENARIO=sdk: the SDK beside DBOS and durare; ARGS="--seconds 5 --rounds 3"] [SCENARIO=sleepers: the SDK's queued calls and waits] [SCENARIO=outbox: the relay beside a hand-written loop, and the inbox; ARGS="--events 20000 --shape one"]
	@scripts/bench.sh scenarios $(ARGS)

bench-base bench-dbos: setup-build
	@scripts/bench.sh $(@:bench-%=%)

build-library-bench: setup-build
	@scripts/bench.sh build_libraries

bench-services: build-tests ## Measure what a command costs each service
	$(TESTBED) $(CARGO) test --workspace --lib --test it -- --ignored --nocapture --test-threads 1 cost:: throughput::

bench-relays: build-release ## Measure latency and CPU time with the relay and with Debezium, in release; about 4 minutes
	@scripts/bench.sh relays

bench-audit: build-tests build-release ## Measure the time and peak memory of `tercet audit`, in release; needs 15 GB of disk [SIZES="10000 100000 1000000"]
	TERCET_BENCH_PROGRAM="$(abspath $(RELEASE))/tercet" TERCET_BENCH_ORDERS="$(or $(SIZES),10000 100000 1000000)" \
	  $(E2E) audit::benchmark

bench-reconcile: build build-release ## Measure the time and peak memory of `tercet reconcile`, in release [ROWS=1000000]
	$(TESTBED) scripts/bench-reconcile.sh $(RELEASE)/tercet $(or $(ROWS),1000000)

bench-import: build build-release ## Measure the time and peak memory of `tercet product import` and `export`, in release [PRODUCTS="10000 100000"]
	$(TESTBED) scripts/bench-import.sh $(RELEASE)/tercet $(or $(PRODUCTS),10000 100000)

bench-console: build-tests ## Measure the console's first pages without sagas and with a million, 20,000 of them stuck
	$(E2E) console::benchmark

## Releases

dist: ## Write an archive with the release build of `tercet`; unpacked anywhere, it runs the demo
	@scripts/release.sh dist

release: ## Write the program's archive, the image and the chart, with their checksums, to target/dist; needs Docker [TAG=v0.1.1: must be the version] [ARCHIVE=file: from `make dist` on RHEL 9]
	@$(WITH_TOOLS) scripts/release.sh release $(ARCHIVE)
