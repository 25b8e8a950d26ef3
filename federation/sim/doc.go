// Package sim lets whole federations live through faults in virtual time and checks
// after every step what must never be: the simulation of docs/design/testing.md.
//
// It owns the seeded world (who is where, what goes wrong when, what each cluster's
// endpoints do), the truth that readers are measured against, and the invariants. What
// is measured is production code, unchanged: the engine's step (federation/reconcile, and
// through it liveness and routing), federation/dataplane/degraded, and federation/gossip with memberlist and mTLS over
// federation/sim/memnet. Three parts are models: what gateways see of each other (tunnels), their clients and the
// order in which they try targets (caller), and the policy store's registrations, leases, drains, charter and
// inherited policies (store).
//
// Run belongs into a bubble of testing/synctest; it starts goroutines and ends them all.
// Draw and Plan are pure.
//
// The invariants, by the names under which violations are reported; docs/design/guarantees.md's in brackets:
//
//	stated                    no reader holds what its owner never stated at that epoch and sequence
//	order                     per reader and record, (epoch, sequence) never goes back, and what is
//	                          withdrawn comes back only by a newer statement [I5]
//	kept                      a live record goes from a reader only by its owner's newer statement
//	age                       no record looks younger than the newest word of its owner that can have
//	                          reached the reader, the time on the way aside
//	no false verdict          who is up, ways, gateways and operators, is Reachable
//	no verdict without proof  who has been cut off for longer than a proof counts is not
//	no false death            gossip takes nobody for dead who has been up, while segments arrive in time;
//	                          and a region that is cut off takes nobody else for dead
//	no false witness          nobody is said to be reached by others who has not been for 6 s
//	told in time              what its owner says is not ready is no target after 500 ms and one way [I1]
//	home first                without a policy, what is ready at home is served at home, at the
//	                          latest once it has stood for the dwell time [I2]
//	fail static               only the owner's word, a dead path under a policy that withdraws, or a
//	                          policy's bound on ages takes out a target or puts it last [I3]
//	quiet                     in the last seconds, long after the last fault, no choice changes [I6]
//	never all off             without such a policy somebody is always left
//	forbidden                 no target that its owner's word or a policy rules out
//	table                     every import has a route, and the published table is what was decided
//	drained                   connections leave a drained cluster within one ramp, if another can take them
//	drain ends                a drain counts no longer than it lasts, across changes of leader too, and not
//	                          once the reader has read its revocation
//	policies hold             every reader follows every policy in its order, whoever signs it
//	succession                after an author's death, all come to follow its policies by the heir's signature
//	API server told           all that hear a cluster, by gossip or through the store, know whether its
//	                          API server is lost
//	lease counts              a cluster whose path is up and whose lease is seen is Reachable without gossip
//	lease ends                a lease that has ended, or cannot be seen, is no evidence
//	ill is left               a cluster that spoils calls gets only trials after 10 s, while an allowed one is well
//	equally ill               an illness of all clusters moves only the calls of its comparisons
//	traffic returns           no call leaves a cluster that has spoilt none for 45 s
//	drains hold               no call leaves for a drained cluster whose ramp has ended
//	residency holds           no call comes from or goes to a denied region
//	convergence               after the faults all live clusters hold what each of them says
//	death told                where nothing else goes wrong all know after 4 s who is dead
//	death known               after the faults all know who is dead, and that it is the whole cluster
//
// TestPromotions has worlds of its own, in which operators, gateways and the store exchange delayed messages:
//
//	never two open            once a fence has been acknowledged, no two clusters' gateways serve at one moment
//	opens                     after the faults the active cluster's gateways serve
package sim
