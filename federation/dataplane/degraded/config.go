package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
)

// Config says how fast a target is held and brought back. All values are positive.
type Config struct {
	// Streak refusals in a row, or MinRefusals among twice as many calls, hold a target without a comparison.
	// Only the newest 64 calls count.
	Streak, MinRefusals int
	// HoldMin is how long the first hold lasts. Each one that follows lasts twice as long, up to HoldMax.
	HoldMin, HoldMax time.Duration
	// TrialEvery is the mean interval of trials, and Proof how long they have to be good.
	TrialEvery, Proof time.Duration
	// Ramp is how long a target that has passed its trials takes to get all of its calls again.
	Ramp time.Duration
}

// DefaultConfig brings a recovered target back within a minute.
func DefaultConfig() Config {
	return Config{Streak: 5, MinRefusals: 10, HoldMin: time.Second, HoldMax: 20 * time.Second,
		TrialEvery: 300 * time.Millisecond, Proof: 5 * time.Second, Ramp: 10 * time.Second}
}

// These are all other values that the rule depends on. `make bench-regret` judges a change to one.
const (
	// The bounds of samples; see package sample.
	maxCalls, minSample, minSlow     = sample.MaxCalls, sample.MinCalls, sample.MinSlow
	minLimit, defaultLimit, noAnswer = sample.MinLimit, sample.DefaultLimit, sample.NoAnswer
	// memory is how long a call stays in its log.
	memory = 2 * time.Minute
	// reviewEvery is how often a class is reviewed without news. Calls that hang bring none.
	reviewEvery = 200 * time.Millisecond
	// Among more than panelSize pods, each is compared with that many, and routine reviews are up to maxRoutineEvery apart.
	panelSize, maxRoutineEvery = 32, 10 * time.Second

	// Thresholds of the G-test. Chance reaches likely once in 70 tests, certain once in 2,000, and conclusive once in 45,000.
	likely, certain, conclusive = 6, 12, 18
	// A degradation affects at least minBad calls, or few that last for minSpan; slow ones must always span that. It adds at
	// least minWrong or minSlow to the usual share.
	minBad, few, minSpan = 5, 3, 1500 * time.Millisecond
	minWrong             = 0.02
	// A move helps if it leaves at most this part of the bad calls.
	helpful = 0.7
	// freshProof is the part of a move's proof that must come from the calls after the suspicion.
	freshProof = 0.7
	// mostCalls is the share of bad calls from which a degradation is severe, and maxPace the share that a comparison may divert.
	mostCalls, maxPace = 0.7, 0.7
	// oneGoodCall is the proof of a recovery that a single good call gives where nearly all were bad; see trend.
	oneGoodCall = 0.9
	// overwhelming is the proof for a rise of failures in a cautious group. Each call is a possible onset, and chance reaches it
	// for about one in 100 million.
	overwhelming = 32
	// A class that needs a majority moves if half of its calls fail, and clearly more than largeMinority.
	half, largeMinority = 0.5, 0.4
	// maxUsualFailures is the share of failures beyond which even a target's first calls are an outage.
	maxUsualFailures = 2.0 / 3
	// longestPoll is how long a target may answer nothing before that is no longer taken for long polls.
	longestPoll = time.Minute
	// maxReport is how long a change that moves no calls is reported.
	maxReport = 30 * time.Minute
	// nearlyAll is the share of failures at which a call has nothing to lose.
	nearlyAll = 0.9

	// A comparison that moves nothing is paid for with backoffPerCall calls for each that it has taken, within maxBackoff.
	// What is saved up, to at most maxWarming, may warm a cold target.
	backoffPerCall, maxBackoff, maxWarming = 200, 5 * time.Minute, 200
	// trialShare of the calls may be trials, and as much again for each of the first good ones.
	trialShare = 0.05
	// Under FailuresOnly a hold lasts at least waitFactor times as long as a failing call has waited, so trials take at most a
	// quarter of one caller's time.
	waitFactor = 3
	// A degradation that returns needs relapseFactor times the proof of its recovery, up to memory.
	relapseFactor = 4
	// A split changes by minStep at least. The calls of the next settle are ignored, and those of another settle decide.
	minStep, settle = 0.04, 2 * time.Second

	// A return goes by rampStep, and is tested for probation after its last step. After a failed step, all steps take retryRamp at least.
	rampStep, probation, retryRamp = 0.1, time.Minute, 20 * time.Second
	// shortLife is enough for a login over a long link.
	shortLife = 2 * time.Second
	// Recalled connections end recallEvery apart, or closer if their step would outlast maxRecallStep. While no new connection
	// comes, they end loneRecall apart.
	recallEvery, maxRecallStep, loneRecall = 250 * time.Millisecond, 10 * time.Second, 5 * time.Second
	// maxHandshakes bounds the probes that pods accept in one outage. MariaDB blocks a host after 100 aborted handshakes.
	maxHandshakes = 10
)
