# One process cluster among peers that speak the real protocols. FOR= is the idle time, PROFILE= a directory for the operator's profiles.
.PHONY: bench-fleet
bench-fleet: assets build ## an operator's memory, CPU, start and failover among 10, 100 and 250 clusters with 1,000 services; PEERS=, SERVICES=
	@go test -tags bench -count=1 -v -timeout 60m ./e2e/internal/fleetbench -run '^TestBenchFleet$$' -args $(if $(PEERS),-peers $(subst $() ,$(comma),$(strip $(PEERS)))) \
	  $(if $(SERVICES),-services $(SERVICES)) $(if $(FOR),-idle-for $(FOR)) $(if $(PROFILE),-profiles "$(abspath $(PROFILE))") | $(GOSSIP_LINES)
