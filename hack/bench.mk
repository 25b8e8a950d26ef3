# The benchmarks' targets. The Makefile includes this file.

##@ Benchmarks (results: docs/benchmarks.md; samples: out/bench)

# Virtual time throughout: the figures do not depend on the machine, footprint's apart. FLIPS and KILLS make it longer.
GOSSIP_BENCH = go test -tags bench -count=1 -v -timeout 60m ./federation/gossip
GOSSIP_LINES = grep --line-buffered -E '^([a-z_0-9]+ [0-9.e-]+ [A-Za-z/%]+|(--- )?FAIL.*|panic.*|    .*_test.go.*)$$'

.PHONY: bench
bench: build assets ## the demo's figures
	@ONCE=1 "$(BIN)/causeway-demo" | grep -E '^[a-z_]+ [0-9.]+ [A-Za-z]+$$'

# FAULT= is one of crash, blackhole, region_loss, oneway, and RUN= one of Failover, Outbound, Busy, FalseMoves; the figures are of all that out/bench has.
.PHONY: bench-failover
bench-failover: build proxies ## failover time that clients see, compared with haproxy; RUNS= (30), FAULT= and RUN= select
	@go test -tags bench -count=1 -v -timeout 60m ./e2e/failoverbench -run '^TestBench($(or $(RUN),Failover|Outbound|Busy|FalseMoves|LastingLoss))$$/$(FAULT)' -args -out "$(CURDIR)/out/bench" -runs $(or $(RUNS),30) | $(GOSSIP_LINES)
	@go test -tags bench -count=1 -v ./e2e/failoverbench -run '^TestFailoverFigures$$' -args -out "$(CURDIR)/out/bench" | $(GOSSIP_LINES)

# Virtual time. FLAGS= goes to the test (-first-seed 0 -worlds 500 -each).
.PHONY: bench-regret
bench-regret: prerequisites ## compare the moves away from degraded clusters with staying, and with the best split, in 2,000 generated worlds
	@go test -tags bench -count=1 -v -timeout 30m ./federation/dataplane/degraded/regret -run '^TestBenchRegret$$' -args $(FLAGS)

# Three process clusters. FLAGS= goes to the test (-drill-seed 2 -drill-cases 96); RUN= is verdicts, moves or load.
.PHONY: bench-drills
bench-drills: assets build ## wrong verdicts of drills and planned moves against sound and flawed standbys, and the error of the load that simulate predicts
	@go test -tags bench -count=1 -v -timeout 40m ./e2e/mesh -run '^TestBenchDrills$$/($(RUN))' -args $(FLAGS) | $(GOSSIP_LINES)

.PHONY: bench-drain
bench-drain: assets build ## time until a region's drain of 1,000 services begins, and until their routes have moved
	@go test -tags bench -count=1 -v -timeout 30m ./e2e/mesh -run '^TestBenchDrain$$' -args -exports $(or $(EXPORTS),1000) | $(GOSSIP_LINES)

.PHONY: bench-tenants
bench-tenants: build ## one namespace's failed calls and p99 while another is at each limit of two real gateways; RUN= selects
	@go test -tags bench -count=1 -v ./e2e/siege -run '^TestBenchTenants$$/($(RUN))'

.PHONY: bench-staying
bench-staying: prerequisites ## bad calls on real gateways with and without moves, where the standby is flawed or the illness is mild; RUN= selects
	@go test -tags bench -count=1 -v -parallel 11 ./gateway -run '^TestBenchStaying$$/($(RUN))' | grep --line-buffered -E ' bad |staying_bench|^ *(--- FAIL|FAIL|ok|panic)'

# Three process clusters. RUN= is a regular expression for the workloads' names; FLAGS= goes to the test (-ill-for 2m, -haproxy=false).
.PHONY: bench-brownout
bench-brownout: assets build proxies ## bad calls while a region answers badly, and moves without a reason, compared with haproxy; RUN= selects
	@[ -n '$(RUN)' -a '$(RUN)' != reads ] || go test -tags bench -count=1 -v ./gateway -run '^TestBenchDeclaredReads$$'
	@[ -n '$(RUN)' -a '$(RUN)' != applications ] || { hack/hotrod.sh && go test -tags bench -count=1 -v -timeout 20m ./e2e/failoverbench -run '^TestBenchApplications$$' -args -out "$(CURDIR)/out/bench" $(FLAGS); }
	@[ '$(RUN)' != reads -a '$(RUN)' != applications ] || exit 0; go test -tags bench -count=1 -v -timeout 60m ./e2e/failoverbench -run '^TestBenchBrownout$$' -args -out "$(CURDIR)/out/bench" -workloads '$(RUN)' $(FLAGS) | \
	  grep --line-buffered -vE '^(=== | *--- PASS|PASS$$)'

# Ours, haproxy's and nginx's, each an egress and an ingress, take turns; processor time and memory are compared. ROUNDS= (7), BURST= (1000),
# RUN= selects (NewConnections, Bulk, Keepalive, Handshakes, Idle, FirstByte, Burst, IdleLink, Flood, Payload, Loss, LongLink, Waiting, Sizing, UDP, Message, InFlight, HTTP;
# HTTP/http1, HTTP/newconn, HTTP/http2, HTTP/headers1, HTTP/headers2, HTTP/grpc, HTTP/routes and HTTP/latency are its parts),
# PROFILE= is a directory for profiles, FLAGS= goes to the test (-loss-for 20s).
# HTTP, Loss, Payload and Previous compare with the previous version's gateways, if RUN= names them; Previous runs only then.
# So does Overload, which needs root for its cgroups, and two hours for three rounds. RUN='Overload/^http$$$$' is one of its rows.
OVERLOAD = $(findstring Overload,$(RUN))
BESIDE_PREVIOUS = $(strip $(foreach name,HTTP Loss Payload Previous,$(findstring $(name),$(RUN))))
.PHONY: bench-gateway
bench-gateway: measured-gateway proxies ## gateway CPU, memory and round trips, compared with haproxy, nginx (both Debian's) and Traefik (needs micromamba)
	@hack/traefik.sh || echo "going on without Traefik"
	@$(if $(BESIDE_PREVIOUS),hack/previous.sh)
	@go test -tags bench -count=1 -v -timeout 4h ./e2e/gatewaybench -run '^TestBench$(RUN)' $(if $(OVERLOAD),-args -rounds 3,-skip Overload -args) -gateway "$(MEASURED)" -out "$(CURDIR)/out/bench" -traefik "$(BIN)/traefik/bin/traefik" \
	  $(if $(BESIDE_PREVIOUS),-previous "$(CURDIR)/bin/previous/causeway-gateway") $(FLAGS) \
	  $(if $(ROUNDS),-rounds $(ROUNDS)) $(if $(BURST),-burst $(BURST)) $(if $(PROFILE),-profiles "$(abspath $(PROFILE))") | $(GOSSIP_LINES)

.PHONY: measured-gateway
measured-gateway: prerequisites
	@$(GOBUILD) $(PROFILED) -o "$(MEASURED)" ./cmd/causeway-gateway

.PHONY: pgo
pgo: ## renew the profile with which the released gateway is built
	@rm -rf out/pgo
	@$(MAKE) --no-print-directory bench-gateway RUN='(HTTP|NewConnections|Bulk)$$$$' BESIDE_PREVIOUS= ROUNDS=1 PROFILE=out/pgo FLAGS='-profile-samples 1000'
	go tool pprof -proto out/pgo/*.cpu >cmd/causeway-gateway/release.pgo

.PHONY: bench-routing
bench-routing: prerequisites ## speed of route computation, and of picking a target compared with grpc-go
	@hack/bench-routing.sh

.PHONY: bench-pods
bench-pods: prerequisites ## CPU time of picking one of 30 and of 3,000 pods, with affinity and with failing pods
	@go test -tags bench -count=1 -v ./gateway/pods/picker -run '^TestBenchPick$$' | $(GOSSIP_LINES)

.PHONY: bench-redis
bench-redis: proxies ## time until a health check finds a frozen Redis, compared with haproxy's redis-check; needs micromamba
	@hack/databases.sh
	@PATH=$$PATH:/usr/sbin go test -tags bench -count=1 -v ./gateway/pods/picker -run '^TestBenchHungRedis$$' | $(GOSSIP_LINES)

# Wall clock, both sides in one run; the processor time of each beside it. PUTS (200) and STORMS (3) make it longer.
.PHONY: bench-policy
bench-policy: assets ## time until a policy is in force in 50 and 250 clusters
	@go test -tags bench -count=1 -v -timeout 60m ./e2e/policybench -run '^TestBench' -args -out $(CURDIR)/out/bench $(if $(PUTS),-puts $(PUTS)) $(if $(AGENTS),-agents $(AGENTS)) $(if $(STORMS),-storms $(STORMS)) | $(GOSSIP_LINES)

.PHONY: bench-promote
bench-promote: assets build ## time without service in a planned promotion, and in one after the active cluster's loss; RUNS= (5)
	@go test -tags bench -count=1 -v -timeout 30m ./e2e/mesh -run '^TestBenchPromote$$' -args -promotions $(or $(RUNS),5) | $(GOSSIP_LINES)

.PHONY: bench-rollout
bench-rollout: assets build ## a PostgreSQL pool's cut statements and aborted transactions while its gateways are replaced, compared with the previous release, and while its region is drained
	@hack/debian.sh postgresql && hack/previous.sh --binaries
	@go test -tags bench -count=1 -v -timeout 30m ./e2e/mesh -run '^TestBenchRollout$$' -args -previous "$(BIN)/previous" | $(GOSSIP_LINES)

.PHONY: bench-transit
bench-transit: assets build ## recovery and latency through a relay while a link is cut, and failed calls on the way back; RUNS= (5)
	@go test -tags bench -count=1 -v -timeout 60m ./e2e/mesh -run '^TestBenchTransit$$' -args -cuts $(or $(RUNS),5) | $(GOSSIP_LINES)

.PHONY: bench-stateful
bench-stateful: assets build ## writes to etcd, Patroni and NATS across three clusters during faults, compared with direct connections; RUN= selects faults
	@hack/debian.sh stateful
	@PATH=$$PATH:/usr/sbin go test -tags bench -count=1 -v -timeout 30m ./e2e/mesh -run '^TestBenchStateful$$/($(RUN))' | $(GOSSIP_LINES)

# Three process clusters, new ones for each count. EXPORTS= (1000) is the larger count; the smaller is a tenth of it.
# PROFILE= is a directory for the operators' profiles.
.PHONY: bench-imports
bench-imports: assets build ## time and memory until 100 and 1,000 exports are Ready imports
	@go test -tags bench -count=1 -v -timeout 30m ./e2e/mesh -run '^TestBenchImports$$' -args -exports $(or $(EXPORTS),1000) \
	  $(if $(PROFILE),-profiles "$(abspath $(PROFILE))") | $(GOSSIP_LINES)

# One process cluster among peers that speak the real protocols. FOR= is the idle time, PROFILE= a directory for profiles.
.PHONY: bench-fleet
bench-fleet: assets build ## an operator's memory, CPU, start and failover among 10, 100 and 250 clusters with 1,000 services; PEERS=, SERVICES=
	@go test -tags bench -count=1 -v -timeout 60m ./e2e/internal/fleetbench -run '^TestBenchFleet$$' -args $(if $(PEERS),-peers $(subst $() ,$(comma),$(strip $(PEERS)))) \
	  $(if $(SERVICES),-services $(SERVICES)) $(if $(FOR),-idle-for $(FOR)) $(if $(PROFILE),-profiles "$(abspath $(PROFILE))") | $(GOSSIP_LINES)

.PHONY: bench-large-cluster
bench-large-cluster: assets build ## an operator's memory beside 5,000 Services with 150,000 endpoints that are not federated; SERVICES=, PROFILE=
	@go test -tags bench -count=1 -v -timeout 20m ./e2e/internal/fleetbench -run '^TestBenchLargeCluster$$' -args $(if $(SERVICES),-unrelated $(SERVICES)) \
	  $(if $(PROFILE),-profiles "$(abspath $(PROFILE))") | $(GOSSIP_LINES)

# The large federation is made up; the failover is one of three process clusters. FLAGS= sets the size (-clusters 50 -services 100).
.PHONY: bench-console
bench-console: assets build chromium ## the console and a scrape at 250 clusters and 1,000 services, and the time until an open page shows a failover
	@go test -tags bench -count=1 -v -timeout 15m ./e2e/consolebench -run '^TestBench' -args -out "$(CURDIR)/out/bench" $(FLAGS) | $(GOSSIP_LINES)
	@go test -tags bench -count=1 -v -timeout 15m ./e2e/mesh -run '^TestBenchPageShowsFailover$$' | $(GOSSIP_LINES)
	@$(MAKE) --no-print-directory bench-scrape

.PHONY: bench-gossip
bench-gossip: prerequisites ## time until a health change or a dead cluster is known among 12, 50 and 250 clusters
	@$(GOSSIP_BENCH) -run 'TestBench(Flip|FlipUnderLoss|Death)$$' -args -out $(CURDIR)/out/bench $(if $(FLIPS),-flips $(FLIPS)) $(if $(KILLS),-kills $(KILLS)) | $(GOSSIP_LINES)

# Three process clusters that nobody uses. FOR= is how long they are watched.
.PHONY: bench-idle
bench-idle: assets build ## CPU use and wake-ups of idle operators and gateways
	@go test -tags bench -count=1 -v -timeout 15m ./e2e/mesh -run '^TestBenchIdleProcesses$$' -args -idle-for $(or $(FOR),30s)

.PHONY: bench-scrape
bench-scrape: prerequisites ## time and size of a scrape of an operator and a gateway, with 250 clusters and 1,000 services
	@go test -tags bench -count=1 -v -p 1 -timeout 15m ./federation/engine ./gateway/admin -run '^TestBenchScrape$$'

.PHONY: bench-footprint
bench-footprint: prerequisites ## an operator's memory and start-up time with 250 clusters of 1,000 endpoints
	@$(GOSSIP_BENCH) -run 'TestBenchFootprint$$' | $(GOSSIP_LINES)

# One gateway, a process of its own, among 249 peer clusters of two gateways each, on loopback. PEERS=, FOR= and PROFILE= (a file).
.PHONY: bench-beats
bench-beats: prerequisites ## a gateway's CPU and memory for heartbeats and idle tunnels to 250 clusters
	@go test -tags bench -count=1 -v -timeout 60m ./gateway -run 'TestBenchBeats$$' -args -beats-peers $(or $(PEERS),249) \
	  -beats-for $(or $(FOR),30s) $(if $(PROFILE),-beats-profile $(abspath $(PROFILE))) | $(GOSSIP_LINES)

# The reader is a process of its own; the flooder has 12 connections to it on loopback. FOR= is how long it measures.
.PHONY: bench-flood
bench-flood: prerequisites ## an operator's CPU use while a gossip member tries to send 50,000 messages a second
	@$(GOSSIP_BENCH) -run 'TestBenchFlood$$' -args -flood-for $(or $(FOR),10s) | $(GOSSIP_LINES)

# Virtual time: 12 cluster pairs of four paths each, half of them in use. HOURS= and LOSS= (0.05 is 5 %).
.PHONY: bench-loss
bench-loss: prerequisites ## how often a link with packet loss is wrongly declared down; HOURS= (5, virtual), LOSS= (0.05)
	@go test -count=1 -v -timeout 120m ./gateway/tunnel -run 'TestLossIsNotDeath$$' -args -lossy-pairs 12 \
	  -lossy-hours $(or $(HOURS),5) -lossy-loss $(or $(LOSS),0.05) -lossy-out $(CURDIR)/out/bench | $(GOSSIP_LINES)

.PHONY: bench-false-deaths
bench-false-deaths: prerequisites ## how often gossip wrongly declares a member dead at 5 % loss; HOURS= (1, virtual)
	@$(GOSSIP_BENCH) -run 'TestBenchFalseDeaths$$' -args $(if $(HOURS),-hours $(HOURS)) | $(GOSSIP_LINES)

.PHONY: bench-false-verdicts
bench-false-verdicts: prerequisites ## wrong health verdicts at 5 % loss: HOURS= (1, virtual) of 12 clusters, MINUTES= (1) of 250
	@hack/bench-false-verdicts.sh

# All processes of the clusters share one core with busy loops. FOR= is how long it watches, BY= other work than loops.
.PHONY: bench-starved
bench-starved: assets build ## wrong health verdicts of real clusters on an overloaded core; FOR= (10m)
	@go test -count=1 -v -timeout 24h ./e2e/faults -run '^TestBenchStarved$$' -args -starved-for $(or $(FOR),10m) $(if $(BY),-starved-by '$(BY)') -slack 5 -out "$(CURDIR)/out/bench" | $(GOSSIP_LINES)

.PHONY: bench-faults
bench-faults: assets build ## how much slowloris slows other clients, and packet loss the news of a pod's readiness
	@go test -count=1 -v -timeout 20m ./e2e/faults -run '^TestFaults$$' -args -rows 17,21 -per-region $(or $(CLUSTERS),1) -ratios -out "$(CURDIR)/out/bench" | $(GOSSIP_LINES)

.PHONY: bench-repoint
bench-repoint: assets build ## time to point 1,000 imports at other gateways, compared with the previous release or PREVIOUS=
	@hack/previous.sh --binaries
	@go test -tags bench -count=1 -v -timeout 30m ./e2e/mesh -run '^TestBenchRepoint$$' -args -previous "$(BIN)/previous" | $(GOSSIP_LINES)

.PHONY: bench-access
bench-access: measured-gateway proxies ## gateway CPU per HTTP request without access rules, with 1,000, and with the caller header too; ROUNDS=, FLAGS="-http-requests N"
	@go test -tags bench -count=1 -v -timeout 30m ./e2e/gatewaybench -run '^TestAccessCost$$' -args -gateway "$(MEASURED)" -out "$(CURDIR)/out/bench" \
	  $(FLAGS) $(if $(ROUNDS),-rounds $(ROUNDS)) $(if $(PROFILE),-profiles "$(abspath $(PROFILE))") | $(GOSSIP_LINES)

.PHONY: bench-access-edit
bench-access-edit: prerequisites ## the operator's time for an edit of an AccessPolicy, among 1,000 services
	@go test ./federation/reconcile -run '^$$' -bench '^BenchmarkAccessPolicyEdit$$'

.PHONY: bench-tracing
bench-tracing: measured-gateway proxies otlp-receiver ## gateway CPU per HTTP request with traces and access log off, at 1 % and at 100 %; ROUNDS=, FLAGS="-http-requests N"
	@go test -tags bench -count=1 -v -timeout 30m ./e2e/gatewaybench -run '^TestTracingCost$$' -args -gateway "$(MEASURED)" -out "$(CURDIR)/out/bench" \
	  -otlp-receiver "$(BIN)/otlp-receiver" $(FLAGS) $(if $(ROUNDS),-rounds $(ROUNDS)) $(if $(PROFILE),-profiles "$(abspath $(PROFILE))") | $(GOSSIP_LINES)

.PHONY: bench-bypass
bench-bypass: assets ## time to bypass 200 Services, compared with the API server's bare writes
	@go test -tags bench -count=1 -v ./cmd/internal/servicebind -run '^TestBenchBypass$$' | $(GOSSIP_LINES)

.PHONY: bench-wan
bench-wan: prerequisites ## throughput of the link emulator; also builds bin/causeway-wan
	@mkdir -p $(BIN) && $(GOBUILD) -o $(BIN)/causeway-wan ./e2e/wanctl
	@$(BIN)/causeway-wan bench

.PHONY: bench-returns
bench-returns: prerequisites ## bad calls while traffic returns to a home that is smaller, late or cold; needs PostgreSQL
	@go test -tags bench -count=1 -v -timeout 15m ./gateway -run '^TestBenchReturns$$'
