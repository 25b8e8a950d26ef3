package admin

import clientv3 "go.etcd.io/etcd/client/v3"

// Status is how a store is doing. JSON of it is what `causewayctl store status -o json`
// prints.
type Status struct {
	// StoreID tells stores apart: a restored one has another.
	StoreID  uint64   `json:"storeID,string"`
	Revision int64    `json:"revision"`
	Members  []Member `json:"members"`
	// Quorum says that a read through the quorum came back.
	Quorum bool `json:"quorum"`
	// QuorumFault is why it did not.
	QuorumFault string `json:"quorumFault,omitempty"`
	// AuthKnown is false where the quorum that tells is missing.
	AuthKnown bool       `json:"authKnown"`
	Auth      bool       `json:"auth"`
	Alarms    []Alarm    `json:"alarms"`
	Keys      []KeyCount `json:"keys"`
	// Coordinators is how many clusters of each federation may coordinate rollouts and drills,
	// where these are fewer than two of several. Only root can tell.
	Coordinators map[string]int `json:"coordinators,omitempty"`
	// BuiltIn chooses the remedies for the built-in store. The caller sets it.
	BuiltIn bool `json:"builtIn,omitempty"`
}

// Member is one etcd process of a store.
type Member struct {
	ID   uint64 `json:"id,string"`
	Name string `json:"name"`
	// Endpoint is where it was asked; empty if it advertises none.
	Endpoint string `json:"endpoint"`
	PeerURLs string `json:"peerURLs"`
	// Fault is why it did not answer; empty if it did, and then the rest is known.
	Fault   string `json:"fault,omitempty"`
	Leader  bool   `json:"leader"`
	Learner bool   `json:"learner"`
	Version string `json:"version"`
	// DBBytes are on disk, UsedBytes of them hold something, QuotaBytes is the bound
	// (0 where the version does not tell).
	DBBytes    int64  `json:"dbBytes"`
	UsedBytes  int64  `json:"usedBytes"`
	QuotaBytes int64  `json:"quotaBytes"`
	Applied    uint64 `json:"raftApplied"`
	// Sees is the member that it takes for the leader; 0 is none.
	Sees uint64 `json:"sees,string"`
}

// Alarm is one that a member has raised: NOSPACE or CORRUPT.
type Alarm struct {
	Member string `json:"member"`
	Kind   string `json:"kind"`
}

type answer struct {
	endpoint string
	resp     *clientv3.StatusResponse
}

func (m *Member) take(endpoint string, r *clientv3.StatusResponse) {
	m.Endpoint, m.Fault = endpoint, ""
	m.Sees, m.Leader, m.Learner = r.Leader, r.Leader == m.ID, r.IsLearner
	m.Version, m.DBBytes, m.UsedBytes, m.QuotaBytes = r.Version, r.DbSize, r.DbSizeInUse, r.DbSizeQuota
	m.Applied = r.RaftAppliedIndex
}
