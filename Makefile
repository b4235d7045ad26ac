# The only entry point: developers and CI use the same targets.
# macOS has make 3.81, which ignores .SHELLFLAGS.
SHELL := /usr/bin/env bash -euo pipefail
.DEFAULT_GOAL := help
.PHONY: help setup build demo lab storefront up down test test-all check-all e2e compose-e2e chart k8s-e2e bench bench-relays bench-audit bench-reconcile bench-import bench-services bench-console drill kill trips mistakes listings listings-demo mixed chaos stripe-check crash-matrix restore-matrix histories interleavings fuzz mutants soak dist release package features installs deny released-tests lint api book fmt proto samples settings

CARGO ?= cargo
TARGET := $(or $(CARGO_TARGET_DIR),target)/debug
RELEASE := $(or $(CARGO_TARGET_DIR),target)/release
# Private servers for a command. Servers that the environment names are used instead.
TESTBED := $(TARGET)/testbed exec --

# Where scripts/setup.sh puts what it builds.
TOOLS := $(or $(TERCET_CACHE),$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/tercet)/bin

# Data for incremental builds slows down the first build, and takes gigabytes. The targets that follow an edit keep
# cargo's default, so that they share their build with a plain `cargo test`.
demo lab package features: export CARGO_INCREMENTAL ?= 0
# With huge pages for its allocator, rustc needs about a tenth less time. Only Linux has them.
ifeq ($(shell uname -s),Linux)
export MALLOC_CONF ?= thp:always,metadata_thp:always
endif
# If the setup has just installed Rust, the shell does not know it yet.
RUST_BIN := $(or $(CARGO_HOME),$(HOME)/.cargo)/bin
export PATH := $(if $(findstring $(RUST_BIN),$(PATH)),,$(RUST_BIN):)$(PATH)

# A target with a description that is in no group is listed under "Other".
HELP_GROUPS := Every day: demo test lint fmt up down; \
  Build and run: setup build lab listings-demo storefront; \
  More tests: test-all e2e released-tests compose-e2e k8s-e2e stripe-check drill mutants; \
  Faults and long runs: crash-matrix restore-matrix histories interleavings kill trips mistakes listings mixed chaos fuzz soak; \
  Checks: check-all api proto chart deny package features installs; \
  Generated files: samples settings book; \
  Benchmarks: bench bench-services bench-relays bench-audit bench-reconcile bench-import bench-console; \
  Releases: dist release
help: ## This list
	@awk -F ':.*## ' -v groups='$(HELP_GROUPS)' ' \
	  function show(name) { printf "  make %-15s %s\n", name, text[name]; shown[name] = 1 } \
	  /^[a-z0-9-]+:.*## / { text[$$1] = $$2 } \
	  END { \
	    count = split(groups, group, "; *"); \
	    for (i = 1; i <= count; i++) { \
	      split(group[i], part, ":"); print part[1]; \
	      size = split(part[2], names, " "); for (j = 1; j <= size; j++) show(names[j]); \
	      print "" \
	    } \
	    print "Other"; for (other in text) if (!(other in shown)) show(other) \
	  }' $(MAKEFILE_LIST)

setup: ## Check the programs that the demo and the tests need without Docker, and offer to install the missing ones
	@scripts/setup.sh test

.PHONY: setup-build
setup-build:
	@scripts/setup.sh build

build: setup-build ## Build every binary (debug)
	$(CARGO) build --workspace --bins

# make demo BROKER=kafka KEEP=1
RELAY ?= relay
WITH_DEBEZIUM := $(if $(filter-out relay debezium,$(RELAY)),$(error RELAY must be relay or debezium),$(filter debezium,$(RELAY)))
BROKER ?= $(if $(WITH_DEBEZIUM),kafka,embedded)
WITH_JAEGER := $(filter-out 0 no false,$(JAEGER))
demo: ## Place thirteen orders that finish in different ways, then audit [KEEP=1: keeps running; JAEGER=1: the same, with traces; ONLY=expired: one order; FULL=1: prints everything; BROKER=kafka; RELAY=debezium]
	@scripts/setup.sh demo $(or $(WITH_DEBEZIUM),$(BROKER)) $(if $(WITH_JAEGER),jaeger)
	$(CARGO) build --package tercet-cli --no-default-features --features harness $(if $(KEEP)$(WITH_JAEGER),--features console --features labs --features workbooks)
	@$(TARGET)/tercet demo --broker $(BROKER) --relay $(RELAY) $(if $(KEEP),--keep) $(if $(WITH_JAEGER),--jaeger) $(if $(FULL),--full) $(if $(ONLY),--scenario $(ONLY))

lab: ## List the labs, which show why each protection is needed [NAME=oversell: runs one; NAME=--all]
	@scripts/setup.sh demo
	$(CARGO) build --package tercet-cli --no-default-features --features harness,labs
	@$(TARGET)/tercet lab $(if $(filter command line,$(origin NAME)),$(NAME))

storefront: ## Start the example shop at http://127.0.0.1:8000, on a running system [ORDER_HTTP_ADDR=127.0.0.1:8081; STOREFRONT_PORT=8000; STRIPE_PUBLISHABLE_KEY=pk_…]
	@scripts/setup.sh storefront
	@$(TOOLS)/storefront-python examples/storefront/shop.py

WITH_TLS := $(filter-out 0 no false,$(TLS))
WITH_OBSERVABILITY := $(filter-out 0 no false,$(OBSERVABILITY))
OVERLAY := $(if $(WITH_TLS),tls,$(WITH_DEBEZIUM))
up: ## Run the system in Docker, with Kafka and Jaeger; returns when it is ready [TLS=1: with TLS and JWTs; OBSERVABILITY=1: with Prometheus and Grafana; RELAY=debezium]
	$(if $(and $(WITH_TLS),$(WITH_DEBEZIUM)),$(error RELAY=debezium has no Compose file for TLS: leave one of the two out))
	$(if $(WITH_TLS),scripts/local-credentials.sh)
	docker compose $(if $(OVERLAY),-f docker-compose.yml -f docker-compose.$(OVERLAY).yml) $(if $(WITH_OBSERVABILITY),--profile observability) up -d --build --wait --remove-orphans
	@echo "orders: localhost:$${ORDER_GRPC_PORT:-50051}, as JSON: localhost:$${ORDER_HTTP_PORT:-8081}, console: http://localhost:$${CONSOLE_PORT:-8080}, traces: http://localhost:$${JAEGER_PORT:-16686}; first steps: $(if $(WITH_TLS),docs/operate/access.md,docs/getting-started.md)"
	$(if $(WITH_OBSERVABILITY),@echo "dashboard: http://localhost:$${GRAFANA_PORT:-3000}; alerts: http://localhost:$${PROMETHEUS_PORT:-9090}/alerts")

down: ## Stop the system in Docker [DATA=drop: also delete its data]
	docker compose -f docker-compose.yml -f docker-compose.debezium.yml --profile observability down $(if $(filter drop,$(DATA)),--volumes)

# The tests create and drop hundreds of databases, so their servers keep the files in memory if 4 GB are free there.
# Only the servers: tests also run programs from their temporary folder, which /dev/shm may forbid.
TEMPORARY := $(or $(TMPDIR),/tmp)
SERVER_FILES = $(or $(shell df -Pk /dev/shm 2>/dev/null | awk 'NR == 2 && $$4 > 4000000 { print "/dev/shm" }'),$(TEMPORARY))
test: export TERCET_CONTAINERS = $(shell scripts/setup.sh containers)
test: build-tests ## Unit, integration and the main end-to-end tests, on real PostgreSQL and Kafka: local ones, or else in Docker
	@$(if $(TERCET_CONTAINERS),$(CARGO) run --quiet --package tercet-testbed --features containers -- exec --,TMPDIR="$(SERVER_FILES)" $(TESTBED)) \
	  env TMPDIR="$(TEMPORARY)" $(TARGET)/suite

test-all: build-tests ## Also the slow tests, and those that need Jaeger, Stripe's mock, Prometheus or a browser [REST=1: only these]
	@$(TESTBED) $(TARGET)/suite $(if $(REST),--rest,--all)

check-all: ## All that CI samples, in full; also deny, released-tests, mutants, package, features, installs, trips, mistakes, the listings' rules, a bare Debian, and a type check for macOS
	.ci/run --all

e2e: build-tests ## Only the main end-to-end tests, with their output
	$(TESTBED) $(CARGO) test --workspace --test e2e -- --nocapture

# The services' variables contain the addresses. The defaults are docker-compose.yml's.
compose-e2e: up ## Test the system in Docker: the examples of getting started, and end-to-end tests that only place orders
	@scripts/setup.sh grpcurl
	docker compose up -d prometheus
	TERCET_E2E_OUTSIDE=yes PATH="$$PATH:$(TOOLS)" $(CARGO) test --workspace --test e2e -- --include-ignored \
	  compose:: endings:: --skip expired_reservation --skip compose::tls --skip compose::debezium
	$(MAKE) --no-print-directory up RELAY=debezium
	TERCET_E2E_OUTSIDE=yes $(CARGO) test --workspace --test e2e -- --include-ignored compose::debezium
	$(MAKE) --no-print-directory down up TLS=1
	PATH="$$PATH:$(TOOLS)" $(CARGO) test --workspace --test e2e -- --include-ignored compose::tls

chart: ## Check the Helm chart, without a cluster
	@scripts/setup.sh helm
	@scripts/setup.sh prometheus
	@PATH="$$PATH:$(TOOLS)" deploy/test/chart.sh

IMAGES ?= localhost
k8s-e2e: ## Install, scale, upgrade and roll back under load, on kubectl's cluster [LOAD="kind load docker-image"; or IMAGES=REGISTRY LOAD="docker push"]
	@deploy/test/cluster-is-for-tests.sh
	deploy/test/images.sh $(IMAGES) $(LOAD)
	deploy/test/e2e.sh $(IMAGES)

ORDERS ?= 3000
SCENARIO ?= all
COMMA := ,
SCENARIOS := $(subst $(COMMA), ,$(SCENARIO))
# These are measured by e2e/library-bench, the others by `tercet load`.
LIBRARY_SCENARIOS := $(filter sdk outbox,$(SCENARIOS))
SHOP_SCENARIOS := $(filter-out $(LIBRARY_SCENARIOS),$(SCENARIOS))
LIBRARY_BENCH := --manifest-path e2e/library-bench/Cargo.toml
PEER_PROGRAM = $(if $(filter dbos,$(PEER)),$(abspath $(RELEASE))/dbos-peer,$(PEER))
BASE_COMMIT = $(or $(shell git rev-parse --verify --quiet --short=7 '$(BASE)^{commit}'),$(error BASE=$(BASE) is not a commit))
BASE_SOURCE = $(dir $(RELEASE))base/$(BASE_COMMIT)
bench: setup $(if $(SHOP_SCENARIOS),$(if $(BASE),bench-base) $(if $(filter dbos,$(PEER)),bench-dbos)) $(if $(LIBRARY_SCENARIOS),build-library-bench) ## Measure capacity, overload, outages and latency, in release [PEER=dbos or PROGRAM; BASE=COMMIT; SCENARIO=capacity,drain; ORDERS=3000; OLD_ORDERS=5000000; BACKLOG=1000000] [SCENARIO=sdk: the SDK beside DBOS; ARGS="--seconds 5 --rounds 3"] [SCENARIO=outbox: the relay beside a hand-written loop, and the inbox; ARGS="--events 20000 --shape one"]
ifneq ($(SHOP_SCENARIOS),)
	$(CARGO) build --release --package tercet-cli
	$(RELEASE)/tercet load $(addprefix --scenario ,$(SHOP_SCENARIOS)) --orders $(ORDERS) --results $(dir $(RELEASE))bench $(strip \
	  $(if $(PEER),--peer "$(PEER_PROGRAM)") $(if $(BASE),--base $(BASE_SOURCE)/target/release) \
	  $(if $(OLD_ORDERS),--old-orders $(OLD_ORDERS)) $(if $(BACKLOG),--backlog $(BACKLOG)))
endif
	$(if $(LIBRARY_SCENARIOS),$(TESTBED) $(RELEASE)/library-bench $(LIBRARY_SCENARIOS) $(ARGS))

.PHONY: bench-base bench-dbos build-library-bench lint-library-bench
e2e/library-bench/Cargo.lock: Cargo.lock
	cp $< $@

build-library-bench: setup-build e2e/library-bench/Cargo.lock
	$(CARGO) build --package tercet-testbed
	$(CARGO) build --release $(LIBRARY_BENCH) $(addprefix --features ,$(filter sdk,$(SCENARIOS))) --target-dir $(dir $(RELEASE))

# In check-all, not in lint: with DBOS the dependencies have other features, and are compiled again.
lint-library-bench: setup-build e2e/library-bench/Cargo.lock
	$(CARGO) clippy $(LIBRARY_BENCH) --all-features --target-dir $(dir $(RELEASE)) -- -D warnings

# The services of another commit, from the git history.
bench-base: setup-build
	@[ -d $(BASE_SOURCE) ] || { mkdir -p $(BASE_SOURCE).part && git archive $(BASE_COMMIT) | tar -x -C $(BASE_SOURCE).part \
	  && mv $(BASE_SOURCE).part $(BASE_SOURCE); }
	cd $(BASE_SOURCE) && env -u CARGO_TARGET_DIR \
	  $(CARGO) build --release --locked --bin order-service --bin payment-service --bin inventory-service --bin gateway-sim

bench-dbos:
	@command -v go >/dev/null || { echo "PEER=dbos needs Go 1.26 or newer: https://go.dev/dl" >&2; exit 1; }
	nice -n 19 go build -C tools/harness/dbos -o "$(PEER_PROGRAM)" .

bench-relays: setup ## Measure latency and CPU time with the relay and with Debezium, in release; about 4 minutes
	@scripts/setup.sh debezium
	$(CARGO) build --release --package tercet-cli
	for load in "--concurrency 1 --orders 300" "--rate 100 --seconds 20" "--concurrency 128 --orders 6000"; do \
	  for relay in relay debezium; do echo "== $$relay $$load"; $(RELEASE)/tercet load --relay $$relay $$load; done; done

bench-audit: build-tests ## Measure the time and peak memory of `tercet audit`, in release; needs 15 GB of disk [SIZES="10000 100000 1000000"]
	$(CARGO) build --release --package tercet-cli
	TERCET_BENCH_PROGRAM="$(abspath $(RELEASE))/tercet" TERCET_BENCH_ORDERS="$(or $(SIZES),10000 100000 1000000)" \
	  $(TESTBED) $(CARGO) test --workspace --test e2e audit::benchmark -- --include-ignored --nocapture

ROWS ?= 1000000
bench-reconcile: setup build ## Measure the time and peak memory of `tercet reconcile`, in release [ROWS=1000000]
	$(CARGO) build --release --package tercet-cli
	$(TESTBED) scripts/bench-reconcile.sh $(RELEASE)/tercet $(ROWS)

bench-import: setup build ## Measure the time and peak memory of `tercet product import` and `export`, in release [PRODUCTS="10000 100000"]
	$(CARGO) build --release --package tercet-cli
	$(TESTBED) scripts/bench-import.sh $(RELEASE)/tercet $(or $(PRODUCTS),10000 100000)

bench-services: build-tests ## Measure what a command costs each service
	$(TESTBED) $(CARGO) test --workspace --lib --test it -- --ignored --nocapture --test-threads 1 cost:: throughput::

bench-console: build-tests ## Measure the console's first pages without sagas and with a million, 20,000 of them stuck
	$(TESTBED) $(CARGO) test --workspace --test e2e console::benchmark -- --include-ignored --nocapture

drill: build-tests ## Finish 500 stuck orders from the console alone, and from the CLI alone; each must take under two minutes
	@scripts/setup.sh browser
	TERCET_SOAK=yes $(TESTBED) $(CARGO) test --workspace --test e2e console::drill::stuck_orders -- --include-ignored --nocapture --test-threads 1

kill: build-tests ## kill -9 random services while orders run [TERCET_KILL_SEED=N: repeats a run]
	$(TESTBED) $(CARGO) test --workspace --test e2e kill:: -- --include-ignored --nocapture

mistakes: build-tests ## Run the SDK's fault test on twenty planted mistakes, and on the correct program with both transports
	$(TESTBED) $(CARGO) test --package tercet-sdk --test it mistakes:: -- --ignored

BUILD_LISTINGS = $(CARGO) build --package tercet-labs --package tercet-listings --package tercet-testbed --bins --example listings
listings-demo: setup ## Start the book's three small programs, and place an order that succeeds and one that is undone
	$(BUILD_LISTINGS)
	@$(TESTBED) sh -c 'POSTGRES_URL=$$TERCET_TEST_POSTGRES_URL exec "$$0"' $(TARGET)/demo

# Not from the environment, where such common names may mean something else.
listings: PROGRAM :=
listings: RULES :=
listings: export TERCET_LISTINGS_PROGRAM = $(PROGRAM)
listings: setup ## Run the book's listings under crashes, races and faulty cards [PROGRAM="python3 /abs/driver.py": a port of them; RULES=all or NAME: without each rule, a test must fail]
	$(if $(and $(PROGRAM),$(RULES)),$(error RULES changes the Rust listings, not a PROGRAM: leave one of the two out))
	$(BUILD_LISTINGS)
	TERCET_LISTINGS_RULES="$(RULES)" $(TESTBED) $(CARGO) test --package tercet-labs --test it -- \
	  --include-ignored $(if $(RULES),--nocapture each_rule_is_needed,listings:: $(if $(PROGRAM),,mechanisms:: trio:: --skip jaeger))

trips: build-tests ## Lint and build examples/trips outside the workspace, run 1,000 sagas under kill -9, then split it
	$(TESTBED) $(CARGO) test --workspace --test e2e trips:: -- --include-ignored --nocapture --test-threads 1

mixed: build-tests ## 5,000 orders of all kinds while payment-service is killed ten times, then audit and reconcile [RELAY=debezium: Kafka Connect is killed too]
	TERCET_SOAK=yes $(TESTBED) $(CARGO) test --workspace --test e2e mixed::mixed_orders_finish_while_$(or $(WITH_DEBEZIUM),payment) -- --include-ignored --nocapture

CHAOS_SHORT := --seed 1 --skip-without-namespaces
CHAOS_LONG := --faults 300 --orders 50000 --rate 25 --programs $(RELEASE)
chaos: $(if $(SHORT),build-tests,setup build) $(if $(BASE),bench-base) ## 300 faults in a cluster under 50,000 orders, in release; about 35 minutes [SHORT=1: each kind once; SEED=N; BASE=COMMIT: beside that release; RELAY=debezium; ARGS="--bug asynchronous-standby"]
	@scripts/setup.sh $(or $(WITH_DEBEZIUM),kafka)
	@scripts/setup.sh chaos
	$(if $(SHORT),,$(CARGO) build --release --package tercet-cli)
	$(TARGET)/chaos $(if $(SHORT),$(CHAOS_SHORT),$(CHAOS_LONG)) $(if $(SEED),--seed $(SEED)) $(if $(BASE),--base $(BASE_SOURCE)/target/release) $(addprefix --,$(WITH_DEBEZIUM)) $(ARGS)

stripe-check: build ## Place orders with Stripe's test cards, and check what the simulator assumes; needs PAYMENT_GATEWAY_URL and a sandbox's PAYMENT_GATEWAY_KEY
	@scripts/setup.sh base
	@$(TARGET)/stripe-check

crash-matrix: build-tests ## Crash a process at every crash point [TERCET_CRASH_ONLY=outbox.mark: only at these]
	$(TESTBED) $(CARGO) test --workspace --test e2e crash_matrix:: -- --include-ignored --nocapture

restore-matrix: build-tests ## Restore each set of databases after each step of a fixed story [TERCET_RESTORE_ONLY=order+payment,busy; TERCET_RESTORE_SEED=N]
	$(TESTBED) $(CARGO) test --workspace --test e2e recover::matrix:: -- --include-ignored --nocapture

histories: build-tests ## Play generated histories, without and with a restore [TERCET_HISTORIES=N; TERCET_HISTORIES_SEED=N; TERCET_HISTORIES_RESTORE=order,order+payment; TERCET_HISTORIES_SHRINK=ROUNDS; ONLY=with_a_restore]
	$(TESTBED) $(CARGO) test --workspace --test e2e recover::histories::$(ONLY) -- --include-ignored --nocapture

interleavings: ## Check two orders for the last unit, and outside calls, in every interleaving; needs 5 GB of memory [ARGS="--direct 1 --hold 0 --outside 2": the most faults]
	$(CARGO) run --package tercet-interleavings -- $(or $(ARGS),--direct 1 --hold 1 --outside 3)

fuzz: export TERCET_FUZZ_INPUTS ?= 100000
fuzz: export TERCET_FUZZ_SEED ?= $(shell date +%s)
fuzz: build-tests ## Send 100,000 malformed calls to real services [TERCET_FUZZ_INPUTS=N; TERCET_FUZZ_SEED=N: repeats a run]
	$(TESTBED) $(CARGO) test --workspace --test e2e fuzz:: -- --include-ignored --nocapture

# It builds the same crates again for each bug, so incremental builds pay even in CI.
mutants: build-tests ## Insert known bugs, one at a time: the test for each must fail [ONLY=outbox: only bugs with this in their file or name]
	CARGO_INCREMENTAL=1 $(TESTBED) $(TARGET)/mutants "$(ONLY)"

soak: build-tests ## Long tests: 200,000 random saga runs and simulations [TERCET_WORLD_SEED=N: repeats one], restarting consumers and relays, hot SKUs, a long outage
	PROPTEST_CASES=200000 TERCET_WORLD_SEEDS=200000 $(CARGO) test --workspace --test it -- --include-ignored random_runs:: simulation::
	TERCET_SOAK=yes $(TESTBED) $(CARGO) test --workspace --lib --test it -- --include-ignored --nocapture --test-threads 1 \
	  churn:: first_publications suspended_broker:: backlog:: baskets:: races:: many_sweepers hot_sku::
	TERCET_SOAK=yes $(TESTBED) $(CARGO) test --workspace --test e2e -- --include-ignored --nocapture broker_outage::

# One program: it also runs the services, so the demo works wherever PostgreSQL is installed.
DIST := tercet-$(shell uname -s | tr A-Z a-z)-$(shell uname -m)
dist: setup-build ## Write an archive with the release build of `tercet`; unpacked anywhere, it runs the demo
	$(CARGO) build --release --locked --package tercet-cli
	@rm -rf $(RELEASE)/$(DIST) && mkdir $(RELEASE)/$(DIST)
	@cp $(RELEASE)/tercet README.md LICENSE-APACHE LICENSE-MIT $(RELEASE)/$(DIST)/
	@cp libs/spreadsheet/cldr/LICENSE $(RELEASE)/$(DIST)/LICENSE-UNICODE
	@tar -czf $(DIST).tar.gz -C $(RELEASE) $(DIST)
	@echo "$(DIST).tar.gz: unpack it and run $(DIST)/tercet demo"

VERSION = $(shell sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml)
ARTIFACTS := $(dir $(RELEASE))dist
# The libraries of RHEL 9, the oldest system that the manual names for the archive.
SYMBOLS_MAX := GLIBC_2.34 OPENSSL_3.0.0
release: ## Write the program's archive, the image and the chart, with their checksums, to target/dist; needs Docker [TAG=v0.1.1: must be the version] [ARCHIVE=file: from `make dist` on RHEL 9]
	$(if $(filter-out v$(VERSION),$(TAG)),$(error TAG is $(TAG), but Cargo.toml has the version $(VERSION)))
	@scripts/setup.sh helm
	@$(if $(ARCHIVE),,$(MAKE) --no-print-directory dist)
	@rm -rf $(ARTIFACTS) && mkdir -p $(ARTIFACTS) && $(if $(ARCHIVE),cp $(ARCHIVE),mv $(DIST).tar.gz) $(ARTIFACTS)/$(DIST).tar.gz
	@tar -xzOf $(ARTIFACTS)/$(DIST).tar.gz $(DIST)/tercet >$(ARTIFACTS)/tercet
	$(if $(findstring linux,$(DIST)),scripts/check-symbols.sh $(ARTIFACTS)/tercet $(SYMBOLS_MAX))
	@rm $(ARTIFACTS)/tercet
	docker build --target tercet --tag tercet:$(VERSION) $(or $(TERCET_BUILD_CONTEXT),.)
	docker save --output $(ARTIFACTS)/tercet-image-$(VERSION).tar tercet:$(VERSION) && gzip $(ARTIFACTS)/*.tar
	PATH="$$PATH:$(TOOLS)" helm package deploy/helm/tercet --version $(VERSION) --app-version $(VERSION) --destination $(ARTIFACTS)
	cd $(ARTIFACTS) && $$(command -v sha256sum || echo shasum -a 256) tercet-* >SHA256SUMS

package: setup-build ## Compile each crate from its package
	scripts/packages.sh

installs: build-tests ## Build and run each main library's example outside the workspace, with only its README's install lines [ONLY=inbox,outbox]
	TERCET_INSTALLS=$(ONLY) $(TESTBED) $(CARGO) test --workspace --test e2e installs:: -- --ignored --nocapture

features: setup-build ## Compile the libraries with each feature alone
	$(CARGO) check --package tercet-crash-point --features enabled
	for feature in clap grpc http kafka postgres rustls tls; do $(CARGO) check --package tercet-connect --features $$feature; done
	for library in inbox outbox; do $(CARGO) check --package tercet-$$library --features tls; done
	$(CARGO) check --package tercet-saga --features testing
	for feature in clap workbooks; do $(CARGO) check --package tercet-spreadsheet --features $$feature; done
	for feature in testing tls; do $(CARGO) check --package tercet-sdk --features $$feature; done
	$(CARGO) check --package tercet-testbed --features containers

# With the features of the tests, so that it shares the dependencies of clippy and of `make api`.
RUSTDOC_BUILD = RUSTDOCFLAGS="-D warnings" $(CARGO) doc --workspace --no-deps --quiet \
  --features tercet-saga/testing,tercet-sdk/testing,tokio/test-util

lint: setup-build ## rustfmt, clippy and rustdoc with warnings denied, shellcheck, go vet, actionlint, ruff, mypy, tsc, buf lint and breaking
	$(CARGO) fmt --manifest-path examples/trips/Cargo.toml --check
	$(CARGO) fmt --all --check
	$(CARGO) fmt $(LIBRARY_BENCH) --check
	scripts/packages.sh --licences
	@scripts/setup.sh shellcheck
	shellcheck .ci/bare-debian .ci/macos .ci/run deploy/test/*.sh scripts/api-check.sh scripts/bench-import.sh e2e/clients/run.sh scripts/packages.sh scripts/released-tests.sh scripts/releases.sh scripts/check-symbols.sh scripts/requirements.sh
	if command -v go >/dev/null; then cd tools/harness/dbos && diff -u main.go <(gofmt main.go) && nice -n 19 go vet .; fi
	if command -v go >/dev/null; then cd e2e/clients/go && diff -u main.go <(gofmt main.go); fi
	if command -v go >/dev/null; then scripts/setup.sh actionlint && $(TOOLS)/actionlint; fi
	@scripts/setup.sh python
	cd examples/python-inventory && for tool in generate.py "-m ruff format --check" "-m ruff check" "-m mypy"; do $(TOOLS)/example-python $$tool; done
	@scripts/setup.sh storefront
	cd examples/storefront && for tool in "ruff format --check" "ruff check" mypy; do $(TOOLS)/storefront-python -m $$tool; done
	for tool in "format --check" check; do $(TOOLS)/storefront-python -m ruff $$tool --no-cache e2e/clients/python; done
	for tool in "ruff format --check --no-cache" "ruff check --no-cache" "mypy --strict --cache-dir /dev/null"; do $(TOOLS)/storefront-python -m $$tool docs/book libs/spreadsheet/cldr; done
	if command -v npm >/dev/null; then cd examples/storefront && npm install --silent --no-audit --no-package-lock --ignore-scripts && npm run --silent check; fi
	$(CARGO) clippy --workspace --all-targets -- -D warnings
	$(RUSTDOC_BUILD)
	@$(MAKE) --no-print-directory proto

api: setup-build ## Compare the public API of every package, and the migrations, with the releases
	@scripts/api-check.sh

released-tests: build-tests ## Run the last release's tests of services, commands and SDK against today's code [ONLY=refund: only tests with this in their name]
	$(TESTBED) scripts/released-tests.sh $(ONLY)

deny: setup-build ## Check the dependencies' licences and sources, and the banned crates [ADVISORIES=1: also known vulnerabilities, from GitHub]
	@scripts/setup.sh deny
	$(TOOLS)/cargo-deny --locked check licenses bans sources $(if $(filter-out 0 no false,$(ADVISORIES)),advisories)

book: setup-build ## Build the manual and the libraries' rustdoc as a site, in target/book/html [SOURCE_URL=https://HOST/OWNER/NAME/blob/main: where links to the code lead]
	@scripts/setup.sh mdbook
	$(RUSTDOC_BUILD)
	@PATH="$$PATH:$(TOOLS)" python3 docs/book/build.py $(dir $(TARGET)) $(SOURCE_URL)

proto: ## buf lint, and buf breaking against the last release
	@scripts/setup.sh buf
	@scripts/buf.sh lint proto
	@releases=$$(scripts/releases.sh); git archive "$${releases%% *}:proto" | scripts/buf.sh breaking proto --against '-#format=tar'

fmt: ## Format everything
	$(CARGO) fmt --manifest-path examples/trips/Cargo.toml
	$(CARGO) fmt --all
	$(CARGO) fmt $(LIBRARY_BENCH)

samples: ## Rewrite the golden samples of the events
	UPDATE_SAMPLES=1 $(CARGO) test -q -p tercet-contracts --test samples

settings: build-tests ## Rewrite docs/reference/settings.md from the programs' help
	UPDATE_SAMPLES=1 $(CARGO) test -q --workspace --test e2e settings_page::page_is

# One build for everything that is run afterwards, to use all cores. Every call covers the whole
# workspace: `-p` would resolve features differently, and build dependencies again.
.PHONY: build-tests
build-tests: setup
	@[ -x $(TARGET)/suite ] || echo "building the programs and their tests; the first time takes some minutes"
	@$(CARGO) build --workspace --bins --examples --tests
