# Causeway's front door: `make help`.
SHELL := bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
export GOTOOLCHAIN ?= local
# One build configuration for programs, vet, lint and tests, so that Go compiles the dependencies once. `make lint` runs
# every analyzer; `go test` would run a few of them over all dependencies again.
export CGO_ENABLED := 0
SHARED_FLAGS := -trimpath -buildvcs=false -vet=off
export GOFLAGS := $(strip $(filter-out $(SHARED_FLAGS),$(GOFLAGS)) $(SHARED_FLAGS))
# See internal/testneed. Only the targets that list what they have left out may skip a test for want of something.
export E2E_STORIES := 1
ifeq ($(filter test unit unit-packages race stress,$(MAKECMDGOALS)),)
export NO_SKIPS ?= 1
endif

BIN     := $(CURDIR)/bin
PKG     := github.com/causeway-mesh/causeway
# An unpacked tarball may lie inside another repository, whose version is not ours.
GIT     := git --git-dir=.git
VERSION ?= $(shell $(GIT) describe --tags --always --dirty 2>/dev/null || echo dev)
COMMIT  ?= $(shell $(GIT) rev-parse --short HEAD 2>/dev/null || true)
LDFLAGS := -s -w -X $(PKG)/federation/version.Version=$(VERSION) -X $(PKG)/federation/version.Commit=$(COMMIT)
EPOCH   ?= $(shell $(GIT) log -1 --format=%ct 2>/dev/null || echo 0)
ARCHS   ?= amd64 arm64
comma   := ,
# Builds the kustomize bases, images and releases; its flags say what is stamped.
PACKAGE = "$(BIN)/tools/packaging" --dist "$(BIN)/dist" --version "$(VERSION)" --revision "$(or $(COMMIT),unknown)" --epoch $(EPOCH)
GOBUILD := go build -ldflags "$(LDFLAGS)"
# The gateway that is shipped and measured is built with a profile. As default.pgo it would make every build and test
# compile the gateway's dependencies twice.
PROFILED := -pgo cmd/causeway-gateway/release.pgo
MEASURED := $(BIN)/bench/causeway-gateway
# RERUN=1 gives a test that has only missed a time a second attempt (hack/test.sh). QUIET=1 prints nothing of the tests that pass.
VERBOSITY = $(if $(QUIET),,-v)
# One for each core, but at least $1: most tests spend their time waiting for timers and servers.
PACKAGES_AT_ONCE = -p $(lastword $(shell printf '%s\n' $1 $$(getconf _NPROCESSORS_ONLN) | sort -n))
# A federation of process clusters needs two cores to keep its times, and 3 GiB.
FEDERATIONS_AT_ONCE = $(shell cores=$$(nproc); echo $$((cores >= 6 ? 3 : cores >= 4 ? 2 : 1)))
# The packages and tests that have targets of their own.
E2E_ONLY := /e2e/(mesh|siege|testbed|internal/restore)
UNIT      = $(shell go list ./... 2>/dev/null | grep -vE '$(E2E_ONLY)$$')
# These wait for timers for minutes and need little CPU, so they start first.
WAITING  := $(addprefix $(PKG)/,gateway gateway/egress federation/policystore)
waiting_first = $(filter $(WAITING),$1) $(filter-out $(WAITING),$1)
# These spend minutes waiting for the API server, and Helm is too slow under the race detector.
INSTALLER := $(PKG)/cmd/internal/install $(PKG)/cmd/internal/storegrow
# The race detector has nothing of theirs to find in these tests, and needs minutes for their operators, key derivation and worlds.
SEQUENTIAL := $(addprefix $(PKG)/cmd/internal/,backup policyadopt promote servicebind) $(addprefix $(PKG)/federation/,dataplane/degraded/regret explain/diagnosis)
# CI runs `make sim` too, so SHORT=1 leaves all its tests to it.
SIM_TARGETS := ^Test(Worlds|BrokenMergesAreCaught$(if $(SHORT),|Promotions|OldManifests|Holds))$$
# SHORT=1 runs these without the race detector. Most of them start whole gateways, engines or servers, which it starves on slow cores.
UNRACED_IF_SHORT := $(addprefix $(PKG)/,apis/% cmd/internal/% cmd/causewayctl controllers/% e2e/% gateway) \
  $(addprefix $(PKG)/federation/,engine policystore policystore/admin sim)
# Those of UNIT that can have a data race: they or their tests import a package that goroutines are used with.
CONCURRENT = $(filter-out $(INSTALLER) $(SEQUENTIAL) $(if $(SHORT),$(UNRACED_IF_SHORT)),$(shell go list -f '{{.ImportPath}} {{.Imports}} {{.TestImports}} {{.XTestImports}}' ./... 2>/dev/null | \
  grep -E '[[ ](context|net|net/http|sync|sync/atomic|testing/synctest)[] ]' | cut -d ' ' -f 1 | grep -vE '$(E2E_ONLY)$$'))

##@ Start here

.PHONY: demo
demo: preflight assets ## run three clusters on this machine, cut off a region, and watch traffic fail over; ONCE=1 exits afterwards
	@hack/go-build.sh 'operator and gateway' "$(BIN)/" "$(LDFLAGS)" ./cmd/causeway-operator ./cmd/causeway-gateway
	@hack/go-build.sh demo "$(BIN)/causeway-demo" "$(LDFLAGS)" ./e2e/demo
	@exec "$(BIN)/causeway-demo" --await-build < <(log=$$(nice -n 19 hack/go-build.sh causewayctl "$(BIN)/" "$(LDFLAGS)" ./cmd/causewayctl 2>&1) || echo "$$log")

.PHONY: build
build: prerequisites ## build the operator, the gateway, causewayctl and the demo into bin/; on macOS, only causewayctl
	@mkdir -p "$(BIN)"
ifeq ($(shell go env GOOS 2>/dev/null),linux)
	@echo "building causeway-operator, causeway-gateway, causewayctl and causeway-demo ($(VERSION))"
	@hack/go-build.sh commands "$(BIN)/" "$(LDFLAGS)" ./cmd/...
	@hack/go-build.sh demo "$(BIN)/causeway-demo" "$(LDFLAGS)" ./e2e/demo
else
	@echo "building causewayctl ($(VERSION)); the other programs run only on Linux"
	@hack/go-build.sh causewayctl "$(BIN)/" "$(LDFLAGS)" ./cmd/causewayctl
endif

.PHONY: test
test: linux assets build ## unit and API server tests, the chart, and one failover end to end; RACE=1 adds the race detector and the installer's tests, and SHORT=1 limits those as CI does
	@hack/skips.sh $(MAKE) --no-print-directory --jobs 1 unit chart-test $(if $(SHORT),,one-failover)

.PHONY: one-failover
one-failover:
	@hack/test.sh ./e2e/mesh -count=1 -timeout 10m -run '^TestFailover$$'

.PHONY: docs
docs: ## build the manual as a site with search, in out/site; a broken link or a page outside the navigation fails it; needs micromamba
	@hack/docs/mkdocs.sh build --config-file hack/docs/mkdocs.yml
	@echo "open out/site/index.html"

# `make help` lists these first, in this order, and all other targets under their ##@ headings.
EVERYDAY := demo build test unit stress lint generate verify compat e2e docs clean help
.PHONY: help
help: ## show this list
	@awk -F':.*## ' -v everyday='$(EVERYDAY)' ' \
	  /^##@ / { heading = "\n" substr($$0, 5) "\n" } \
	  /^[a-z][a-z0-9-]*:.*## / { \
	    line[$$1] = sprintf("  make %-21s %s\n", $$1, $$2); \
	    if (!index(" " everyday " ", " " $$1 " ")) { rest = rest heading line[$$1]; heading = "" } \
	  } \
	  END { \
	    print "Everyday targets"; \
	    n = split(everyday, names, " "); \
	    for (i = 1; i <= n; i++) printf "%s", line[names[i]]; \
	    printf "%s", rest \
	  }' $(MAKEFILE_LIST)

.PHONY: clean
clean: ## remove bin/ and out/
	rm -rf bin out

##@ Other checks before a commit

# With RACE=1 the concurrent packages run under the race detector instead, so that no test runs twice without a reason.
# Gossip, tunnels and the simulation have tests that the detector cannot run, and it adds to the memory that Slowloris weighs.
RUN_TWICE := $(PKG)/federation/gossip $(PKG)/federation/sim
.PHONY: unit
unit: assets optional-prometheus ## only the unit and API server tests of `make test`
	@$(MAKE) --no-print-directory --jobs 2 --keep-going $(if $(RACE),installer-test) unit-packages

.PHONY: unit-packages
unit-packages: $(if $(RACE),race)
	@hack/skips.sh hack/test.sh "$(call waiting_first,$(filter-out $(INSTALLER) $(if $(RACE),$(filter-out $(RUN_TWICE),$(CONCURRENT))),$(UNIT)))" $(call PACKAGES_AT_ONCE,6) -timeout 15m -skip '$(SIM_TARGETS)'
	@$(if $(RACE),hack/test.sh '$(filter $(CONCURRENT),$(PKG)/gateway $(PKG)/gateway/tunnel)' -timeout 20m -run 'Slowloris|LossIsNotDeath|KeepsToItsAllocations')

# The change begins where the branch has left its upstream, or else at the last release.
BASE ?= $(shell git merge-base HEAD '@{upstream}' 2>/dev/null || cat hack/previous-version)
STRESSED = $(filter-out $(INSTALLER),$(UNIT))
.PHONY: stress
stress: export STRESS_RUN := $(value RUN)
stress: linux assets build optional-prometheus ## repeat the tests that the change since BASE= touches for MINUTES= (5), shuffled, idle and beside busy loops; PACKAGES= names packages instead, or is all
	@go build -C hack/stress -o "$(BIN)/tools/stress" .
	@hack/skips.sh "$(BIN)/tools/stress" -among '$(STRESSED)' -base '$(BASE)' -packages '$(patsubst all,$(STRESSED),$(PACKAGES))' -run "$$STRESS_RUN" -skip '$(SIM_TARGETS)' \
	  $(if $(MINUTES),-minutes '$(MINUTES)') $(if $(LOAD),-load '$(LOAD)') $(if $(SEED),-seed '$(SEED)') $(if $(JOBS),-jobs '$(JOBS)')

.PHONY: installer-test
installer-test: assets ## the tests of init, join, leave, upgrade and store grow against API servers
	@hack/test.sh "$(INSTALLER)" -p 1 -timeout 20m $(if $(SHORT),-skip '$(shell hack/suites.sh skip test-race)')

.PHONY: chart-test
chart-test: prerequisites ## only the tests of the Helm chart, the kustomize bases, the images and the release files
	cd hack/packaging && go test -count=1 -timeout 5m ./... # what they read lies outside the module: no cache

.PHONY: lint
lint: prerequisites ## gofmt, go vet, and golangci-lint on all files but those of the first release (hack/unlinted)
	@out=$$(gofmt -l $$(git ls-files '*.go')); [ -z "$$out" ] || { echo "not gofmt-ed:"; echo "$$out"; exit 1; }
	go vet ./... && go vet -tags e2ekind ./e2e/kind/... && go vet -tags bench,meshes,upgrades ./... && go vet -C hack/packaging ./...
	@hack/lint-test.sh
	hack/lint.sh

.PHONY: lint-workflows
lint-workflows: prerequisites ## check the workflows for GitHub Actions with actionlint
	. hack/versions.env && go run "github.com/rhysd/actionlint/cmd/actionlint@$$ACTIONLINT_VERSION"

VULNDB ?= https://vuln.go.dev
VULN_PACKAGES ?= ./cmd/...
.PHONY: vulncheck
vulncheck: prerequisites ## fail if the commands can reach a known vulnerability; VULNDB=<URL> names a mirror of vuln.go.dev
	@hack/build.sh --vulncheck
	bin/govulncheck -db '$(VULNDB)' $(VULN_PACKAGES)

.PHONY: generate
generate: ## regenerate deep copies, CRDs, RBAC, dashboards, kustomize bases, the page of chart values, and protobuf code
	hack/generate.sh

.PHONY: verify
verify: ## check that generated files, go.mod and pinned versions are up to date
	hack/verify-versions.sh
	go mod tidy -diff
	hack/generate.sh
	@git diff --exit-code -- apis config docs/reference federation/dataplane/routefeed federation/dataplane/callerfeed || { echo "generated files are out of date: run make generate and commit" >&2; exit 1; }

##@ Other long suites that CI runs (.ci/run)

# hack/suites lists the tests that CI has no time for. SHORT=1 leaves them out, and SUITE= runs those of one suite.
ifdef SHORT
e2e: SKIP = $(shell hack/suites.sh skip e2e-long)
e2e-kind: SKIP = $(shell hack/suites.sh skip 'kind-.*')
endif
e2e e2e-kind: RUN ?= $(if $(SUITE),$(or $(shell hack/suites.sh run '$(SUITE)'),$(error hack/suites lists no tests under $(SUITE))))

.PHONY: race
race: race-prerequisites assets optional-prometheus ## the unit and API server tests of concurrent packages, with the race detector; needs a C compiler
	@CGO_ENABLED=1 hack/skips.sh hack/test.sh "$(call waiting_first,$(CONCURRENT))" -race $(call PACKAGES_AT_ONCE,5) -timeout 20m

# Without the race detector, which crashes in bubbles this large. A seed that fails is kept in out/sim.
SEEDS ?= 20
SIM   = go test -count=1 -timeout 24h ./federation/sim

.PHONY: sim
sim: prerequisites ## simulate SEEDS= (20) federations with random faults; SEED= runs one of them, REPEAT= times
	$(SIM) -run '^Test(Worlds|Promotions|OldManifests|Holds)$$' $(if $(SEED),-v) -args -out "$(CURDIR)/out/sim" -seeds $(SEEDS) $(if $(SEED),-seed $(SEED)) $(if $(REPEAT),-repeat $(REPEAT))

# Whether RUN and SKIP leave a test in: $1 is its name, and $2 the same without the initial, whose case RUN ignores.
selected = $(if $(findstring $1,$(SKIP)),,$(findstring $2,$(or $(RUN),$2)))

.PHONY: e2e
e2e: preflight assets build prometheus chromium otlp-receiver ## all end-to-end tests on clusters of local processes; RUN= selects, such as RUN=links, and SKIP= leaves out; PARALLEL= says how many run at once
	@$(if $(SHORT)$(call selected,Postgres,ostgres)$(call selected,Transit,ransit),hack/debian.sh postgresql)
	@$(if $(call selected,Proxy,roxy),hack/debian.sh tinyproxy)
	@hack/test.sh "./e2e/testbed ./e2e/mesh ./e2e/internal/restore" -count=1 -p 1 -parallel $(or $(PARALLEL),$(FEDERATIONS_AT_ONCE)) $(VERBOSITY) -timeout 2h $(if $(RUN),-run '(?i)$(RUN)') $(if $(SKIP),-skip '$(SKIP)')

.PHONY: faults-fast
faults-fast: assets build ## the fast rows of the fault matrix, with one cluster in each region
	@hack/test.sh ./e2e/faults -count=1 $(VERBOSITY) -timeout 15m -run '^TestFaults$$' -args -rows fast -slack 4 -per-region 1

.PHONY: faults-mixed
faults-mixed: assets build ## roll process clusters to the previous release and back, under load
	@hack/previous.sh --binaries
	@hack/test.sh ./e2e/faults -count=1 $(VERBOSITY) -timeout 15m -run '^TestFaults$$' -skip '^TestFaults$$/_(pods_hang|clients_on)_' -args -rows 26 -slack 4 -per-region 1

.PHONY: siege
siege: build ## kill, stop, replace and starve gateway processes under load; RUN= selects
	@hack/test.sh ./e2e/siege -count=1 $(VERBOSITY) -timeout 15m $(if $(RUN),-run '$(RUN)')

# Two gateway processes on loopback; descriptors, goroutines and memory must return to where they were.
.PHONY: soak
soak: build ## check for leaks with CONNS= (100000) connections through two gateways, spread over FOR=
	go test -count=1 -v -timeout $(if $(SHORT),5m,24h) ./e2e/siege -run '^TestSoakLeavesNothingBehind$$' -args -soak-conns $(or $(CONNS),$(if $(SHORT),30000,100000)) -soak-for $(or $(FOR),0s) -soak-out "$(CURDIR)/out/soak"

.PHONY: compat
compat: assets build ## check the commands, JSON, admin routes, CRDs, chart values and metrics of the latest release, and the stored data of all; RUN= selects
	@hack/compat.sh $(if $(RUN),-run '$(RUN)')

.PHONY: upgrade-test
upgrade-test: packaging-tools build ## install the latest release, upgrade, roll back and uninstall with causewayctl, Helm 3, Helm 4 and kustomize; needs micromamba
	@hack/previous.sh --binaries && hack/previous-installer.sh && hack/gitops-tools.sh
	@hack/test.sh ./cmd/internal/install -tags upgrades -count=1 $(VERBOSITY) -timeout 15m -run '^TestEveryTool$(if $(RUN),/$(RUN))'

# Neither checks a time, and each keeps one core busy.
.PHONY: compat-and-upgrades
compat-and-upgrades: ## `make compat` and `make upgrade-test` side by side
	@$(MAKE) --no-print-directory --jobs 2 --keep-going --output-sync=target compat upgrade-test

# KIND_NODE_IMAGE and KIND_CONFIG go to kind; E2E_EXEC goes before the test, for an engine in a network
# namespace of its own; E2E_KEEP=1 leaves the clusters up, E2E_REUSE=1 takes those that are. docs/design/testing.md has the rest.
# A kind lab's kubectl comes first: it has the version of the lab's clusters, and a prebuilt one in bin/ is older.
KIND_SUITE = PATH="$(if $(KINDLAB),$(KINDLAB)/bin:)$(BIN):$$PATH" E2E_BIN="$(BIN)" E2E_OUT="$(CURDIR)/out/e2e-kind" IMAGE_TAG="$(VERSION)" E2E_CONFORMANCE="$(CONFORMANCE)" \
  E2E_LAYOUT=$(LAYOUT) E2E_PREVIOUS=$(WITH_PREVIOUS) E2E_WIRE="$(or $(E2E_WIRE),$(if $(KINDLAB),bash $(abspath $(KINDLAB_SH)) wire))" $(if $(findstring Names,$(RUN)),$(NAMES_TOOLS)) \
  "$(CURDIR)/hack/timed.sh" $(E2E_EXEC) "$(BIN)/e2e-kind.test" $(if $(QUIET),,-test.v) -test.timeout $(if $(SHORT),50m,2h) $(if $(RUN),-test.run '$(RUN)') $(if $(SKIP),-test.skip '$(SKIP)')
# Whether a selected test may run the previous release.
WITH_PREVIOUS = $(if $(LAYOUT)$(filter Databases FirstYear GitOps HotROD Join Names InOrder Overload Ranking Rollouts Stretched,$(RUN)),,1)
# These tests need clusters of their own.
LAYOUT = $(firstword $(foreach name,Nodes Zones Networks,$(findstring $(name),$(RUN))) $(if $(filter Firewall% TestFirewall%,$(RUN)),Zones))
NAMES_TOOLS = E2E_TRAEFIK="$(BIN)/traefik/bin/traefik" E2E_HAPROXY="$$(PATH=$$PATH:/usr/sbin command -v haproxy)" \
  E2E_GATEWAY_API="$(shell go mod download sigs.k8s.io/gateway-api && go list -m -f '{{.Dir}}' sigs.k8s.io/gateway-api)/config/crd/standard"
KINDLAB_SH ?= ../shared/kindlab/kindlab.sh

.PHONY: e2e-kind
e2e-kind: kind-prerequisites packaging-tools build $(if $(CONFORMANCE),conformance-suite) ## install, use, disturb, upgrade and uninstall on three kind clusters; needs Docker; RUN= selects, and SKIP= leaves out
	@$(MAKE) --no-print-directory images ARCHS=amd64
	@$(if $(WITH_PREVIOUS),hack/previous.sh && hack/previous-installer.sh)
	@$(if $(findstring Names,$(RUN)),hack/traefik.sh && hack/debian.sh proxies)
	@$(if $(call selected,HotROD,otrod),hack/hotrod.sh)
	@$(if $(call selected,Stretched,tretched),hack/debian.sh stateful && $(GOBUILD) -o "$(BIN)/e2e-writer" ./e2e/internal/stateful/writer)
	@$(if $(call selected,Databases,atabases),hack/debian.sh stateful && hack/databases.sh)
	@$(GOBUILD) -o "$(BIN)/e2e-app" ./e2e/app
	@go test -c -tags e2ekind -o "$(BIN)/e2e-kind.test" ./e2e/kind
	@cd e2e/kind && $(KIND_SUITE)

##@ Longer suites

.PHONY: databases-test
databases-test: preflight ## the health checks against real PostgreSQL, MySQL and Redis
	@hack/debian.sh postgresql && hack/databases.sh
	@go test -c -tags databases -o "$(BIN)/databases.test" ./gateway/pods/healthcheck
	@cd gateway/pods/healthcheck && unshare --map-root-user --net --mount sh -ec 'ip link set lo up; ip address add 192.0.2.1 dev lo; "$$0" -test.v -test.run Real' "$(BIN)/databases.test"

.PHONY: suites
suites: ## print the command that runs the suites which the change since BASE= needs
	@more=$$(hack/suites.sh touched '$(BASE)') && echo make test-all SUITES=\'test lint verify stress $$more\'

.PHONY: test-all
test-all: ## every suite of hack/suites, which says what each needs and costs; takes hours; SUITES= selects, and RESUME=1 leaves out those that have passed
	@hack/test-all.sh $(SUITES)

.PHONY: long
long: ## one PART= of the suites that CI leaves out, of at most 90 minutes; RESUME=1 leaves out those that have passed
	@suites=$$(hack/suites.sh part "$${PART:-}") && hack/test-all.sh $$suites

.PHONY: scripts-test
scripts-test: preflight prerequisites ## the build scripts and .ci/run against denied namespaces, broken downloads, a full disk and Ctrl-C; needs apt
	cd hack/scripttest && go test -count=1 -timeout 5m .
	cd hack/stress && go test -count=1 -timeout 5m .

.PHONY: docs-test
docs-test: docs chromium ## the manual's site in a browser, and its build against broken links; screenshots in out/site-screenshots
	@go test -tags bench -count=1 $(VERBOSITY) -timeout 20m ./e2e/internal/docsite

.PHONY: browser-test
browser-test: chromium proxies ## logins with a session cookie, in a browser behind nginx with a cache
	@PATH=$$PATH:/usr/sbin go test -count=1 $(VERBOSITY) ./gateway -run '^TestALoginSurvivesInABrowserBehindACache$$' -args -browser

.PHONY: dashboards-test
dashboards-test: prometheus ## the dashboards' tables through Grafana's own library, on the results of a real Prometheus; needs Node.js
	@hack/dashboards/test/run.sh

.PHONY: e2e-kind-all
e2e-kind-all: ## the kind tests of CI, and then those that it leaves out
	@$(MAKE) --no-print-directory e2e-kind SHORT=1
	@$(MAKE) --no-print-directory e2e-kind-long

.PHONY: e2e-long
e2e-long: ## the end-to-end tests on local processes that CI leaves out
	@$(MAKE) --no-print-directory e2e SUITE=e2e-long

.PHONY: e2e-aging
e2e-aging: preflight assets build ## play ACTS= (100) ordinary acts, drawn from SEED=, on one federation beside BUSY= (1) busy loops; RUN= selects acts; logs of a failure in out/aging
	@go test -count=1 -v -timeout 24h ./e2e/mesh -run '^TestAging$$' -args -aging-seed $(or $(SEED),$$RANDOM) -aging-acts $(or $(ACTS),100) -aging-busy $(or $(BUSY),1) -aging-only '$(RUN)' -aging-out "$(CURDIR)/out/aging"

.PHONY: e2e-kind-long
e2e-kind-long: ## the kind tests that CI leaves out, with trust, leave, store grow, a restore, the loss of the founder, ordinary names, the guide in its order, nodes that die, zones, and IPv6
	@hack/test-all.sh $$(hack/suites.sh rows long 'kind-.*' | cut -d ' ' -f 1)

# RUN= are rows of the fault matrix, such as 5 or 5,6; SLACK= stretches bounds of time on a busy machine; CLUSTERS= (2) are those of a region.
.PHONY: faults
faults: assets build ## the whole fault matrix; RUN= selects rows, and CLUSTERS= the clusters in each region; histories in out/faults
	@$(if $(filter all 26,$(subst $(comma), ,$(or $(RUN),all))),hack/previous.sh --binaries)
	@go test -c -o "$(BIN)/gossip.test" ./federation/gossip # the member that means harm
	@go test -count=1 -v -timeout 60m ./e2e/faults -run '^TestFaults$$' -args -rows $(or $(RUN),all) -slack $(or $(SLACK),1) -per-region $(or $(CLUSTERS),2) -out "$(CURDIR)/out/faults"

.PHONY: sim-mutants
sim-mutants: prerequisites ## break production code on purpose, and check that the simulation catches each change; FAST=1 only the merges of health records
	$(SIM) -run '^TestBrokenMergesAreCaught$$' $(VERBOSITY) $(if $(FAST),,-args -mutants)

.PHONY: sim-orders
sim-orders: prerequisites ## check that signed health records give one final state in 100,000 orders of delivery
	go test -count=1 -timeout 1h ./federation/gossip/internal/healthlog -run '^TestEveryOrder' -args -schedules 100000

# A history that breaks a guarantee is kept in out/histories.
.PHONY: policy-histories
policy-histories: assets ## check the policy store's clients through ROUNDS= (20) of crashes, partitions and compactions; MUTANTS=1 adds broken clients
	@$(if $(shell command -v gcc),CGO_ENABLED=1 go test -race,go test) -count=1 -v -timeout 2h ./e2e/policybench -run '^Test(HistoriesKeepTheGuarantees|ARestoreThatIsAcceptedTakesNothingBack)$$' -args -out "$(CURDIR)/out/histories" -rounds $(or $(ROUNDS),20) -seed $(or $(SEED),1)
	@$(if $(MUTANTS),go test -count=1 -v -timeout 2h ./e2e/policybench -run '^TestBrokenStoresAreCaught$$' -args -mutants)

.PHONY: accidents
accidents: assets build ## play ROUNDS= (5) sets of histories of deletions, refusals, crashes and restores, from SEED=
	@go test -count=1 -v -timeout 2h ./e2e/mesh -run '^TestPolicy$$/^no_accident' -args -accident-seed $(or $(SEED),$$RANDOM) -accident-rounds $(or $(ROUNDS),5) -accident-histories 20

.PHONY: accident-mutants
accident-mutants: assets build ## break operators and gateways on purpose, and check that those histories catch each change; RUN=group_1 selects
	@go test -count=1 -v -timeout 1h ./e2e/internal/accident -run 'AreCaught$$$(if $(RUN),/$(RUN))' -args -mutants

.PHONY: siege-memory
siege-memory: build ## overload a gateway in a memory cgroup (version 1, as root) for FOR= (10m)
	go test -count=1 -v -timeout 24h ./e2e/siege -run InACgroup -args -confined-for $(or $(FOR),10m)

.PHONY: conformance
conformance: ## the Multi-Cluster Services conformance suite on kind; CONFORMANCE=required leaves out its optional specs
	@[ -z "$${KINDLAB_PREBUILT:-}" ] || { echo "this suite is the one that runs on the newest Kubernetes: stop the lab, and start it without KINDLAB_PREBUILT" >&2; exit 1; }
	@$(MAKE) --no-print-directory e2e-kind CONFORMANCE=$(or $(CONFORMANCE),all) RUN='TestCauseway/(Install|MCSConformance)'

.PHONY: conformance-routes
conformance-routes: kind-prerequisites build routes-suite ## Gateway API's mesh tests on two kind clusters, compared with Traefik; needs Docker and micromamba; RUN= selects
	@$(MAKE) --no-print-directory images ARCHS=amd64
	@cd e2e/kind/internal/routes && PATH="$(if $(KINDLAB),$(KINDLAB)/bin:)$(BIN):$$PATH" E2E_BIN="$(BIN)" E2E_OUT="$(CURDIR)/out/conformance-routes" IMAGE_TAG="$(VERSION)" E2E_RUN='$(RUN)' \
	  E2E_GATEWAY_API="$$(go -C "$(CURDIR)/hack/routeconformance" list -m -f '{{.Dir}}' sigs.k8s.io/gateway-api)/config/crd/standard" \
	  $(E2E_EXEC) "$(BIN)/routeconformance/clusters.test" -test.v -test.timeout 1h

# Each story needs empty clusters.
.PHONY: e2e-gitops
e2e-gitops: kind-prerequisites ## play config/samples/fleet on kind with Flux's applier and Helm 4; needs Docker and micromamba; RUN= selects GitOps or Takeover
	@hack/build.sh --gitops && hack/gitops-tools.sh
	@for story in $(or $(RUN),GitOps Takeover); do E2E_GITOPS=1 $(MAKE) --no-print-directory e2e-kind RUN=$$story; done

.PHONY: e2e-balancer
e2e-balancer: kind-prerequisites packaging-tools build ## upgrade and evict gateways behind slow load balancers, on two kind clusters; needs Docker
	@$(MAKE) --no-print-directory images ARCHS=amd64
	@$(GOBUILD) -o "$(BIN)/e2e-app" ./e2e/app
	@go test -c -tags e2ekind -o "$(BIN)/e2e-balancer.test" ./e2e/kind/balancer
	@cd e2e/kind/balancer && PATH="$(if $(KINDLAB),$(KINDLAB)/bin:)$(BIN):$$PATH" E2E_BIN="$(BIN)" E2E_OUT="$(CURDIR)/out/e2e-balancer" IMAGE_TAG="$(VERSION)" \
	  $(E2E_EXEC) "$(BIN)/e2e-balancer.test" -test.v -test.timeout 30m $(if $(RUN),-test.run '$(RUN)')

# The packages whose tests start an API server.
API_SERVER_TESTS = $(shell go list -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' ./... 2>/dev/null | grep -E '/(controllertest|envtest)[] ]' | cut -d ' ' -f 1)

.PHONY: test-oldest-kubernetes
test-oldest-kubernetes: assets build ## the API server tests on Kubernetes 1.30, from conda-forge; needs micromamba; PACKAGES= selects
	@dir=$$(hack/oldest-kubernetes.sh) && KUBEBUILDER_ASSETS=$$dir hack/test.sh "$(or $(PACKAGES),$(API_SERVER_TESTS))" -count=1 $(call PACKAGES_AT_ONCE,2) -timeout 20m

.PHONY: fuzz
fuzz: ## run each fuzz target for FUZZTIME= (20s, or a count such as 10000000x); FUZZ= selects a package
	@hack/fuzz.sh $(or $(FUZZTIME),20s) $(or $(FUZZ),./...)

.PHONY: h2spec
h2spec: build ## check a pair of gateways with h2spec, the conformance suite of HTTP/2
	@hack/build.sh --h2spec
	@go test -tags bench -count=1 -v ./e2e/gatewaybench -run '^TestH2Spec$$' -args -gateway "$(BIN)/causeway-gateway" -h2spec "$(BIN)/h2spec"

.PHONY: e2e-meshes
e2e-meshes: preflight assets build ## the endpoints that a real istiod, and Linkerd's rules, give the callers of bound and imported Services
	@hack/build.sh --istio
	@go test -tags meshes -count=1 -v -timeout 20m ./e2e/mesh -run '^TestOtherMeshes$$'

.PHONY: e2e-arm64
e2e-arm64: preflight assets ## one failover with the arm64 programs, under qemu-user-static
	@$(MAKE) --no-print-directory dist ARCHS=arm64
	@hack/emulated.sh arm64

.PHONY: hiccups
hiccups: build ## pause, flap, lengthen and impair a link under open sessions and POSTs
	@go test -tags bench -count=1 -v -timeout 15m ./e2e/failoverbench -run '^TestHiccups'

include hack/bench.mk

##@ Images and releases

.PHONY: images
images: dist packaging ## write images to bin/images/<name>-<arch>.tar for `kind load image-archive`, without Docker; ARCHS= selects
	@$(PACKAGE) images --archs $(subst $() ,$(comma),$(strip $(ARCHS))) --out "$(BIN)/images"

# The registry is asked first, because the build takes minutes.
.PHONY: push-images
push-images: packaging ## push the images for all ARCHS= to REGISTRY=, such as registry.example.org/causeway, without Docker
	@$(PACKAGE) check-registry --registry "$${REGISTRY:-}"
	@$(MAKE) --no-print-directory dist
	@$(PACKAGE) push --archs $(subst $() ,$(comma),$(strip $(ARCHS))) --registry "$$REGISTRY"

.PHONY: docker-images
docker-images: dist ## build the same images with `docker build`, for the first of ARCHS=
	@for name in causeway-operator causeway-gateway causewayctl; do \
	  docker build --quiet --file config/images/Dockerfile --target $$name --platform linux/$(firstword $(ARCHS)) \
	    --build-arg TARGETARCH=$(firstword $(ARCHS)) --build-arg VERSION="$(VERSION)" --build-arg REVISION="$(or $(COMMIT),unknown)" \
	    --tag causeway/$$name:$(VERSION) "$(BIN)/dist"; done

.PHONY: release
release: packaging ## write all files of a release, with checksums, to bin/release/
	@rm -rf "$(BIN)/dist"
	@$(MAKE) --no-print-directory dist ARCHS="amd64 arm64"
	@mkdir -p "$(BIN)/dist/darwin-arm64"; GOOS=darwin GOARCH=arm64 $(GOBUILD) -o "$(BIN)/dist/darwin-arm64/" ./cmd/causewayctl
	@$(PACKAGE) release --out "$(BIN)/release"
	@cat "$(BIN)/release/SHA256SUMS"

.PHONY: release-check
release-check: release ## build the release twice and compare every byte
	@cp "$(BIN)/release/SHA256SUMS" "$(BIN)/release-first.sums"
	@$(MAKE) --no-print-directory release >/dev/null
	@$(PACKAGE) check --out "$(BIN)/release"
	@diff "$(BIN)/release-first.sums" "$(BIN)/release/SHA256SUMS" && rm "$(BIN)/release-first.sums" && echo "two builds gave the same bytes"

.PHONY: dist
dist: prerequisites
	@echo "building for linux: $(ARCHS) ($(VERSION)); some minutes from cold"
	@for arch in $(ARCHS); do \
	  mkdir -p "$(BIN)/dist/linux-$$arch"; GOOS=linux GOARCH=$$arch $(GOBUILD) -o "$(BIN)/dist/linux-$$arch/" ./cmd/causeway-operator ./cmd/causewayctl; \
	  GOOS=linux GOARCH=$$arch $(GOBUILD) $(PROFILED) -o "$(BIN)/dist/linux-$$arch/" ./cmd/causeway-gateway; done

.PHONY: packaging
packaging: prerequisites
	@cd hack/packaging && go build -o "$(BIN)/tools/packaging" .

##@ Tools that the targets above fetch by themselves

.PHONY: assets
assets: prerequisites ## put kube-apiserver, etcd, cert-manager and the like into bin/; FROM_SOURCE=1 takes nothing prebuilt
	@hack/build.sh

.PHONY: packaging-tools
packaging-tools: prerequisites ## build helm into bin/
	@hack/build.sh --packaging

.PHONY: prometheus
prometheus: ## put prometheus and promtool into bin/, unless they are on PATH; needs apt, but no root
	@hack/prometheus.sh

.PHONY: optional-prometheus
optional-prometheus:
	@hack/prometheus.sh || [ "$${NO_SKIPS:-}" != 1 ]

.PHONY: chromium proxies
chromium: ## check for chromium; as root, install Debian's
chromium proxies:
	@hack/debian.sh $@

.PHONY: otlp-receiver
otlp-receiver: prerequisites
	@hack/build.sh --otlp

# A kind lab (KINDLAB is set) reaches no registry, and builds stand-ins for the images that the suite would pull.
.PHONY: conformance-suite
conformance-suite: kind-prerequisites
	@cd hack/conformance && go test -c -o "$(BIN)/conformance.test" .
	@$(if $(KINDLAB),bash "$(KINDLAB_SH)" toolbox)

.PHONY: routes-suite
routes-suite: packaging-tools
	@hack/traefik.sh
	@$(GOBUILD) -o "$(BIN)/e2e-app" ./e2e/app
	@go test -c -tags e2ekind -o "$(BIN)/routeconformance/clusters.test" ./e2e/kind/internal/routes
	@cd hack/routeconformance && go test -c -o "$(BIN)/routeconformance/suite.test" . && \
	  CGO_ENABLED=0 go build -o "$(BIN)/routeconformance/image/" ./echo sigs.k8s.io/gateway-api-conformance-images/echo-basic

# These two only fill Go's build cache and bin/ for later targets. .ci/run has them done while tests wait.
.PHONY: precompile-race
precompile-race: race-prerequisites
	@CGO_ENABLED=1 go list -race -export -deps -test $(CONCURRENT) >/dev/null

.PHONY: precompile-tools
precompile-tools: packaging-tools otlp-receiver
	@hack/previous.sh && hack/previous-installer.sh
	@GOARCH=amd64 go build $(PROFILED) -o /dev/null ./cmd/causeway-gateway
	@cd hack/tools && go build -o /dev/null sigs.k8s.io/controller-tools/cmd/controller-gen

.PHONY: preflight
preflight:
	@hack/preflight.sh

.PHONY: linux
linux:
	@hack/preflight.sh --os

.PHONY: prerequisites
prerequisites:
	@command -v go >/dev/null || { echo "Go 1.27 or newer is required: install it and put it on PATH" >&2; exit 1; }
	@case "$$(go env GOVERSION)" in go1.2[7-9]*|go1.[3-9]?*|devel*) ;; *) \
	  echo "Go 1.27 or newer is required, this is $$(go env GOVERSION): install it, or let Go fetch it with GOTOOLCHAIN=auto" >&2; exit 1;; esac
	@command -v git >/dev/null || { echo "git is required: install it" >&2; exit 1; }

.PHONY: race-prerequisites
race-prerequisites: prerequisites
	@command -v "$$(go env CC)" >/dev/null || { echo "the race detector needs a C compiler: install $$(go env CC)" >&2; exit 1; }

.PHONY: kind-prerequisites
kind-prerequisites:
	@missing=; for tool in docker kind curl dig ldd; do command -v $$tool >/dev/null || missing="$$missing $$tool"; done; \
	[ -z "$$missing" ] || { echo "make e2e-kind needs on PATH:$$missing" >&2; exit 1; }
	@docker version >/dev/null 2>&1 || { echo "make e2e-kind needs a Docker engine: none answers at DOCKER_HOST='$${DOCKER_HOST:-}'" >&2; exit 1; }
	@hack/previous.sh --check
