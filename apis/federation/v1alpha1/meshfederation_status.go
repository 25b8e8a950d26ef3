package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// MeshFederationStatus is what this cluster's operator found.
type MeshFederationStatus struct {
	// observedGeneration is the generation that the conditions describe.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// conditions are Ready, IdentityReady, PolicyStoreReady, GossipReady, GatewaysReady,
	// GatewaysReachable, Registered, CRDsInstalled, CertificatesFresh and SafeToUninstall and, where they apply,
	// Joined, MembersAccepted, SafeToRebuild, DNSReady, DefaultsAccepted and ExportersAccepted.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// reference is the value to copy into spec.reference. It is public.
	// +optional
	Reference *FederationReference `json:"reference,omitempty"`

	// admitted says that this cluster has joined by a token or a declared secret.
	// +optional
	Admitted bool `json:"admitted,omitempty"`

	// memberCount is how many clusters are registered, this one included.
	// +optional
	MemberCount int32 `json:"memberCount"`

	// members are the registered clusters, by name, with this cluster's verdict on each. If
	// there are more than 256, memberCount has the full number.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=256
	Members []MemberStatus `json:"members,omitempty"`

	// gateways are this cluster's connected gateway replicas, with the other clusters that reach each.
	// +optional
	// +listType=map
	// +listMapKey=instance
	// +kubebuilder:validation:MaxItems=16
	Gateways []GatewayStatus `json:"gateways,omitempty"`

	// storeRevision is the policy store's revision that was last read. It lags by up to 15 s.
	// +optional
	StoreRevision int64 `json:"storeRevision,omitempty"`

	// storeProven is when the policy store last confirmed that this cluster's copy is current. It lags
	// by up to 40 s while the store answers, and is exact to 2 s during an outage. It is unset until
	// the first read.
	// +optional
	StoreProven *metav1.Time `json:"storeProven,omitempty"`
}

// MemberStatus is one member as this cluster sees it.
type MemberStatus struct {
	// name is the cluster's name.
	Name string `json:"name"`

	// region is the region that the cluster registered.
	// +optional
	Region string `json:"region,omitempty"`

	// zone is the zone that the cluster registered.
	// +optional
	Zone string `json:"zone,omitempty"`

	// jurisdiction is the member's legal area for residency rules: the one in spec.authority.locations,
	// or else the one that an author has signed.
	// +optional
	Jurisdiction string `json:"jurisdiction,omitempty"`

	// self marks this cluster's own entry.
	// +optional
	Self bool `json:"self,omitempty"`

	// verdict is this cluster's conclusion about the member: Reachable, LinkDown, GatewayDown,
	// ControlPlaneDown, ClusterDown, Draining or Unknown.
	Verdict string `json:"verdict"`

	// cause describes the evidence for the verdict.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Cause string `json:"cause,omitempty"`

	// since is when the verdict was reached, on this cluster's clock.
	// +optional
	Since *metav1.Time `json:"since,omitempty"`

	// lastProof is the time of the latest evidence for the verdict, to within 40 s, on this cluster's
	// clock. It is unset if there has been none.
	// +optional
	LastProof *metav1.Time `json:"lastProof,omitempty"`

	// rtt is the smoothed round-trip time to the member's gateways, for example "66ms". It is
	// empty until measured, and ignores changes below 20%.
	// +optional
	RTT string `json:"rtt,omitempty"`

	// gateways is how many gateway replicas the member advertises.
	// +optional
	Gateways int32 `json:"gateways,omitempty"`
}

// Condition types of a MeshFederation.
const (
	// ConditionReady sums up the others: True when this cluster takes part fully.
	// True: Ready. False: AlreadyFederated, InvalidSpec, or the reason of the first
	// condition below that is not True. Unknown: Pending.
	ConditionReady = "Ready"

	// ConditionIdentityReady: this cluster has certificates that its peers accept.
	// True: Issued. False: IssuerNotFound, IssuerNotReady, CertificateNotReady,
	// IdentityInvalid, CertManagerMissing.
	ConditionIdentityReady = "IdentityReady"

	// ConditionPolicyStoreReady: the policy store answers.
	// True: Connected. False: SecretNotFound, SecretInvalid, Unreachable, Untrusted,
	// Rewound, Recovered, Unconfirmed, NoSpace, NotConfigured.
	ConditionPolicyStoreReady = "PolicyStoreReady"

	// ConditionGossipReady: this cluster takes part in the gossip.
	// True: Joined, Alone. False: NotRunning, or the engine's own reason.
	ConditionGossipReady = "GossipReady"

	// ConditionGatewaysReady: at least one gateway is connected, and none meets a
	// peer whose authority it does not know.
	// True: Connected, NotReached. False: NoGateway, AddressPending, AddressInvalid, GatewayUntrusted.
	ConditionGatewaysReady = "GatewaysReady"

	// ConditionRegistered: the federation knows this cluster under its name.
	// True: Registered. False: NameConflict. Unknown: Pending.
	ConditionRegistered = "Registered"

	// ConditionDefaultsAccepted: spec.defaults hold in the federation. Only there if they are
	// set; Ready does not depend on it.
	// True: Accepted. False: Conflict, Forbidden, UnknownRegion, InvalidSpec, StoreUnreachable.
	// Unknown: Pending.
	ConditionDefaultsAccepted = "DefaultsAccepted"
)

// Reasons of MeshFederation conditions.
const (
	// ReasonReady: all is well.
	ReasonReady = "Ready"
	// ReasonPending: not decided yet; the message says what is waited for.
	ReasonPending = "Pending"
	// ReasonAlreadyFederated: another MeshFederation of this cluster, named in the
	// message, is in force. Delete one of the two.
	ReasonAlreadyFederated = "AlreadyFederated"
	// ReasonInvalidSpec: the spec passed the schema and still cannot work; the message
	// names the field. What worked before stays in force.
	ReasonInvalidSpec = "InvalidSpec"

	// ReasonIssued: both certificates are issued and the operator's is in use.
	ReasonIssued = "Issued"
	// ReasonIssuerNotFound: spec.issuerRef names nothing that exists.
	ReasonIssuerNotFound = "IssuerNotFound"
	// ReasonIssuerNotReady: the issuer exists and says that it is not ready.
	ReasonIssuerNotReady = "IssuerNotReady"
	// ReasonCertificateNotReady: cert-manager has not issued yet; the message names
	// the Certificate and carries cert-manager's words.
	ReasonCertificateNotReady = "CertificateNotReady"
	// ReasonIdentityInvalid: a Secret was issued whose contents cannot be used.
	ReasonIdentityInvalid = "IdentityInvalid"
	// ReasonCertManagerMissing: the API server does not know cert-manager's kinds.
	ReasonCertManagerMissing = "CertManagerMissing"

	// ReasonConnected: of PolicyStoreReady and GatewaysReady.
	ReasonConnected = "Connected"
	// ReasonSecretNotFound: policyStore.tlsSecretRef names no Secret. Access that worked
	// before stays in use.
	ReasonSecretNotFound = "SecretNotFound"
	// ReasonSecretInvalid: that Secret lacks ca.crt, tls.crt or tls.key. Access that
	// worked before stays in use.
	ReasonSecretInvalid = "SecretInvalid"
	// ReasonUnreachable: no endpoint answers; routing goes on with what is known.
	ReasonUnreachable = "Unreachable"
	// ReasonUntrusted: an endpoint's certificate is not from the ca.crt given, or the
	// store refused ours.
	ReasonUntrusted = "Untrusted"
	// ReasonRewound: the store went back, or is another one than before. Nothing of it is
	// followed until a person says `causewayctl store accept`.
	ReasonRewound = "Rewound"
	// ReasonRecovered: the federation has a newer store, from `causewayctl recover`.
	ReasonRecovered = "Recovered"
	// ReasonUnconfirmed: the store's only member was away, and no other region has said that it still counts.
	ReasonUnconfirmed = "Unconfirmed"
	// ReasonNoSpace: the store's quota is used up; it is read, and takes no changes.
	ReasonNoSpace = "NoSpace"
	// ReasonNoIdentity: of GossipReady: waits for the certificates.
	ReasonNoIdentity = "NoIdentity"
	// ReasonNotConfigured: nothing has been configured yet.
	ReasonNotConfigured = "NotConfigured"

	// ReasonJoined: at least one other member is alive in the gossip.
	ReasonJoined = "Joined"
	// ReasonAlone: gossip runs and no other member is registered.
	ReasonAlone = "Alone"
	// ReasonNoPeerAlive: others are registered and none answers in the gossip.
	ReasonNoPeerAlive = "NoPeerAlive"
	// ReasonNotRunning: this cluster has no seat in the gossip.
	ReasonNotRunning = "NotRunning"

	// ReasonNoGateway: no gateway of this cluster is connected to the operator.
	ReasonNoGateway = "NoGateway"
	// ReasonAddressPending: a gateway's Service has no external address yet; that
	// gateway is not advertised to other members until it has one.
	ReasonAddressPending = "AddressPending"
	// ReasonAddressInvalid: spec.gateway.addresses has one that peers cannot connect to, or
	// one for two gateways. The others are of use.
	ReasonAddressInvalid = "AddressInvalid"
	// ReasonGatewayUntrusted: a gateway and a peer named in the message do not
	// accept each other's authority: compare the trust bundles of the two clusters.
	ReasonGatewayUntrusted = "GatewayUntrusted"

	// ReasonRegistered: the policy store holds this cluster's registration.
	ReasonRegistered = "Registered"
	// ReasonNameConflict: another cluster registered spec.cluster.name first. Choose
	// another name, or remove the other cluster. Nothing of this cluster is
	// published until then; the other cluster is not disturbed.
	ReasonNameConflict = "NameConflict"
)
