package join

import (
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

const (
	// Timeout bounds one redemption, from the dial to the answer.
	Timeout = 15 * time.Second

	maxRequestBytes = 16 << 10
	// maxAnswerBytes leaves room in the Secret in which the newcomer keeps the answer.
	maxAnswerBytes = 512 << 10
)

// Request is what a newcomer sends.
type Request struct {
	Secret []byte `json:"secret"`
	// Bundle holds the newcomer's root certificates, as PEM.
	Bundle     string `json:"bundle"`
	InstanceID string `json:"instanceID"`
	// StoreRequest is a PEM certificate request for the built-in store. It is empty if the
	// newcomer has its own access to the store.
	StoreRequest string `json:"storeRequest,omitempty"`
	// Region and Installation count with a declared secret. Installation differs each time that the cluster is installed.
	Region       federation.Region `json:"region,omitempty"`
	Installation string            `json:"installation,omitempty"`
	// KeyUpdates asks for the inviter's signed updates, and for nothing else.
	KeyUpdates bool `json:"keyUpdates,omitempty"`
}

// Welcome is what an admitted cluster needs before it can read the policy store: the inviter's own
// static trust. It learns everything else from the admissions there.
type Welcome struct {
	// Authors is empty where every member is one.
	Authors   []federation.ClusterName          `json:"authors,omitempty"`
	Bundles   map[federation.TrustDomain]string `json:"bundles"`
	Locations []Location                        `json:"locations,omitempty"`
	// Charter is the one in force at the inviter. It has the roots of the authors that were admitted.
	Charter federation.Charter `json:"charter,omitzero"`
	// Store is nil unless the request asked for access to the built-in store.
	Store *StoreAccess `json:"store,omitempty"`
}

// Location is where the inviter's settings place a cluster.
type Location struct {
	Cluster      federation.ClusterName  `json:"cluster"`
	Region       federation.Region       `json:"region"`
	Jurisdiction federation.Jurisdiction `json:"jurisdiction,omitempty"`
}

// StoreAccess is how a cluster reaches the built-in store.
type StoreAccess struct {
	Endpoints  []string `json:"endpoints"`
	ServerName string   `json:"serverName,omitempty"`
	// CA is the store's, and Certificate the cluster's; both are PEM.
	CA          string `json:"ca"`
	Certificate string `json:"certificate"`
}

// Reason says why a token was not redeemed.
type Reason string

// The reasons. All but Unavailable and NotDeclared are final.
const (
	TokenUsed    Reason = "TokenUsed"
	TokenExpired Reason = "TokenExpired"
	TokenUnknown Reason = "TokenUnknown"
	TokenInvalid Reason = "TokenInvalid"
	NameTaken    Reason = "NameTaken"
	NotAnAuthor  Reason = "NotAnAuthor"
	Unavailable  Reason = "Unavailable"
	NotDeclared  Reason = "NotDeclared"
)

// RefusalError is an inviter's refusal.
type RefusalError struct {
	Reason Reason `json:"reason"`
	// Message names cause and remedy.
	Message string `json:"message"`
}

func (r *RefusalError) Error() string { return r.Message }

// Refuse returns a *RefusalError.
func Refuse(reason Reason, format string, args ...any) error {
	return &RefusalError{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

// answer has at most one of its fields.
type answer struct {
	Welcome    *Welcome         `json:"welcome,omitempty"`
	Refusal    *RefusalError    `json:"refusal,omitempty"`
	KeyUpdates rotation.History `json:"keyUpdates,omitempty"`
}

// receive reads one message of at most limit bytes. Unknown fields are a later version's.
func receive[M Request | answer](r io.Reader, limit int64) (M, error) {
	var m M
	bounded := &io.LimitedReader{R: r, N: limit}
	err := json.NewDecoder(bounded).Decode(&m)
	if err != nil && bounded.N == 0 {
		err = fmt.Errorf("the message has more than %d bytes", limit)
	}
	return m, err
}
