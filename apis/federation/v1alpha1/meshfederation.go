package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// MeshFederation makes this cluster a member of a federation. It sets the cluster's identity, the
// CAs that it trusts, and the address of the policy store.
//
// A cluster has one. A second one has no effect and reports Ready=False, reason AlreadyFederated. A
// change that cannot work, such as a missing issuer, is reported in a condition. After a missing
// issuer or Secret, or an invalid certificate, a running operator keeps using the last working
// credentials.
//
// Deleting it withdraws the cluster's registration, exports, drains and drills, and deletes its
// ServiceImports and EffectivePolicies. Another author inherits its policies. The chart's admission
// policy refuses the deletion while the condition SafeToUninstall is False, unless the object has
// the annotation federation.causeway.dev/allow-uninstall=true. If the policy store does not answer
// for 30 seconds, the object is deleted anyway. The other members then keep this cluster as a dead
// member, with its exports, until it rejoins or you remove it.
//
// +kubebuilder:object:root=true
// +kubebuilder:metadata:labels="app.kubernetes.io/part-of=causeway"
// +kubebuilder:subresource:status
// +kubebuilder:title="schema 11"
// +kubebuilder:resource:scope=Cluster,shortName=meshfed,categories=causeway
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.spec.cluster.name`
// +kubebuilder:printcolumn:name="Region",type=string,JSONPath=`.spec.cluster.region`
// +kubebuilder:printcolumn:name="Members",type=integer,JSONPath=`.status.memberCount`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Federation",type=string,JSONPath=`.spec.federation`,priority=1
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`,priority=1
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`,priority=1
// +kubebuilder:validation:XValidation:rule="!has(self.spec.members) || has(oldSelf.spec.members) || !has(oldSelf.status) || !has(oldSelf.status.memberCount) || oldSelf.status.memberCount == 0 || has(oldSelf.status.reference)",message="spec.members needs status.reference, which this cluster does not show: first upgrade Causeway here with the values that it has, and name the authors"
// +kubebuilder:validation:XValidation:rule="!has(oldSelf.spec.members) || has(self.spec.members) || has(self.spec.join) || !has(oldSelf.status) || !has(oldSelf.status.admitted) || !oldSelf.status.admitted",message="this cluster has joined its federation, and this manifest would make it found another: keep spec.members"
type MeshFederation struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec configures this cluster's membership.
	// +required
	Spec MeshFederationSpec `json:"spec"`

	// status is the federation as this cluster's operator observes it.
	// +optional
	// +kubebuilder:default={"observedGeneration":-1}
	Status MeshFederationStatus `json:"status,omitempty"`
}

// MeshFederationList is a list of MeshFederations.
//
// +kubebuilder:object:root=true
type MeshFederationList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []MeshFederation `json:"items"`
}

// MeshFederationSpec describes this cluster's membership.
//
// +kubebuilder:validation:XValidation:rule="!has(self.trustBundles) || self.trustBundles.all(a, self.trustBundles.exists_one(b, b.trustDomain == a.trustDomain))",message="each trust domain may have only one entry in trustBundles: put all its certificates into one pem"
// +kubebuilder:validation:XValidation:rule="!has(self.seeds) || self.seeds.all(s, s.cluster != self.cluster.name)",message="seeds must name other clusters: remove this cluster's own entry"
// +kubebuilder:validation:XValidation:rule="!has(self.seeds) || self.seeds.all(s, !has(s.trustDomain) || size(s.trustDomain) == 0 || (has(s.bundle) && size(s.bundle) > 0) || s.trustDomain == self.trustDomain || (has(self.trustBundles) && self.trustBundles.exists(b, b.trustDomain == s.trustDomain)))",message="a seed of another trust domain needs that domain's certificates: set its bundle, or add the domain to trustBundles"
// +kubebuilder:validation:XValidation:rule="!has(self.defaults) || !has(self.defaults.residency) || !(has(self.defaults.residency.allowedRegions) || has(self.defaults.residency.deniedRegions) || has(self.defaults.residency.allowedJurisdictions) || has(self.defaults.residency.deniedJurisdictions)) || (has(self.authority) && has(self.authority.locations) && size(self.authority.locations) > 0) || self.trustDomain == self.cluster.name + '.' + self.federation + '.causeway.internal'",message="defaults.residency needs authority.locations: without them no cluster may call any service"
// +kubebuilder:validation:XValidation:rule="has(self.policyStore) || has(self.join) || has(self.members)",message="spec.policyStore: Required value, unless spec.join names a token"
// +kubebuilder:validation:XValidation:rule="!has(self.join) || has(oldSelf.join) || has(self.members) || has(oldSelf.members)",message="spec.join cannot be added to a member: delete this MeshFederation and create one with spec.join"
// +kubebuilder:validation:XValidation:rule="!has(self.members) && !has(self.reference) || self.trustDomain == self.cluster.name + '.' + self.federation + '.causeway.internal'",message="members and reference need the trustDomain <cluster>.<federation>.causeway.internal"
type MeshFederationSpec struct {
	// federation is the name that all members share, a DNS label. It is immutable: delete the
	// object to join another federation.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="federation must be a DNS label: lower-case letters, digits and '-', beginning and ending with a letter or digit"
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="federation cannot be changed: delete this MeshFederation and create one for the other federation"
	Federation string `json:"federation"`

	// cluster is this cluster's name and location.
	// +required
	Cluster ClusterIdentity `json:"cluster"`

	// trustDomain is the SPIFFE trust domain of this cluster's certificates, without the
	// scheme: lower-case letters, digits, '.', '-' and '_'.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=255
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9._-]+$')",message="trustDomain must be a SPIFFE trust domain without the scheme, for example mesh.example.org"
	TrustDomain string `json:"trustDomain"`

	// policyStore is the etcd that holds the federation's members, exports and policies.
	// It is required, unless join or members is set and the federation has the built-in store.
	// +optional
	PolicyStore PolicyStore `json:"policyStore,omitzero"`

	// join makes the operator redeem a token from `causewayctl token create`, or a secret that an author
	// declares. The condition Joined tells the outcome. Keep it set after the cluster has joined.
	// +optional
	Join *Join `json:"join,omitempty"`

	// reference tells a new or rebuilt cluster where the federation is. Copy it from status.reference
	// of a member. A cluster that has it never founds a new federation: it joins that one, or the
	// condition Joined says what it waits for.
	// +optional
	Reference *FederationReference `json:"reference,omitempty"`

	// members declares the federation's clusters. Give every cluster the same list. Only authors, the
	// clusters that may change the federation, put its entries in force, and the condition
	// MembersAccepted tells the outcome. Deleting an entry does not remove the cluster; set removed for
	// that. A new cluster that has this list and spec.reference joins with the key "secret" of the
	// Secret causeway-join, or of the Secret that join names. Without spec.reference it waits. To make
	// it found the federation instead, set the annotation federation.causeway.dev/found on its
	// MeshFederation to that object's UID. Its own entry needs author and, with the built-in store,
	// voter.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:XValidation:rule="self.filter(m, has(m.voter) && m.voter && !(has(m.removed) && m.removed)).size() <= 5",message="at most 5 members can be voters; 3 survive the loss of a region"
	// +kubebuilder:validation:XValidation:rule="self.all(m, m.name != 'root' && m.name != 'policy-store')",message="the names root and policy-store belong to the policy store: choose another"
	Members []DeclaredMember `json:"members,omitempty"`

	// gateway sets where other clusters reach this cluster's gateways. Default: the operator
	// advertises the address that it discovers for each gateway, which is that of its load balancer,
	// its node or its pod.
	// +optional
	// +kubebuilder:default={port: 15443}
	Gateway GatewaySpec `json:"gateway,omitempty"`

	// seeds are members that this cluster contacts before it has read the policy store. They are
	// optional, because the store lists all members. A cluster that cannot reach the built-in store
	// also tries the addresses of the seeds that run a voting member of it.
	// +optional
	// +listType=map
	// +listMapKey=cluster
	// +kubebuilder:validation:MaxItems=16
	Seeds []Seed `json:"seeds,omitempty"`

	// trustBundles are the CA certificates of other trust domains. A CA is trusted only for its own
	// domain. An entry for the domain of a cluster that has joined replaces the CAs with which that
	// cluster was admitted. The CA of this cluster's domain comes from the issuer's ca.crt; an entry
	// for that domain adds to it.
	// +optional
	// +listType=map
	// +listMapKey=trustDomain
	// +kubebuilder:validation:MaxItems=32
	TrustBundles []TrustBundle `json:"trustBundles,omitempty"`

	// issuerRef names the cert-manager issuer of the operator's and the gateways'
	// certificates. If it is missing or not ready, IdentityReady says so and the current
	// certificates stay in use.
	// +required
	IssuerRef IssuerReference `json:"issuerRef"`

	// identity sets the lifetime and common name of the operator's and the gateways' certificates.
	// +optional
	// +kubebuilder:default={duration: "24h", renewBefore: "8h"}
	Identity IdentitySpec `json:"identity,omitempty"`

	// authority sets, for this cluster only, which clusters are authors and where clusters are located.
	// An author is a cluster that may change the federation. If you set it, use the same values in
	// every member. Default: the authors and locations that this cluster received when it joined,
	// updated by what authors sign in the policy store. Without any list of authors, every member is an
	// author.
	// +optional
	Authority *Authority `json:"authority,omitempty"`

	// exporters restrict namespaces to the clusters that may export from them. Every member ignores
	// the exports of a cluster that the namespace's entry does not name. Set the list in one author:
	// it reaches the other members through the policy store. If several authors restrict a namespace,
	// a cluster must be named by all of them. A refused list leaves the previous one in force, and
	// ExportersAccepted says why. Default: every member may export from every namespace.
	// +optional
	// +listType=map
	// +listMapKey=namespace
	// +kubebuilder:validation:MaxItems=256
	Exporters []NamespaceExporters `json:"exporters,omitempty"`

	// defaults are routing rules for all services in all members. A service takes each setting from them
	// that none of its RoutingPolicies sets. Set them in an author. If authors' defaults differ, the
	// first published ones that set more than residency win. DefaultsAccepted reports conflicts. A
	// residency rule in any author's defaults applies to every service, in addition to the service's
	// own.
	// +optional
	Defaults *RoutingRules `json:"defaults,omitempty"`

	// podNetwork says which addresses DNS gives this cluster's clients for the pods of headless
	// services. With Separate, the default, each pod gets a cluster IP in this cluster that routes to
	// it through the gateways, and pod CIDRs may overlap. With Flat, DNS gives the pods' own
	// addresses, which the network must route between clusters. A headless service that access rules
	// restrict, or that has callerHeader, is imported as with Separate. Services with a ClusterSet IP
	// go through the gateways either way.
	// +optional
	PodNetwork PodNetwork `json:"podNetwork,omitempty"`

	// access sets who may call those of this cluster's exports that no enforced AccessPolicy in this
	// cluster selects.
	// +optional
	Access *Access `json:"access,omitempty"`
}

// PodNetwork says whether pods of different clusters reach each other directly.
//
// +kubebuilder:validation:Enum=Separate;Flat
type PodNetwork string

// The pod networks.
const (
	PodNetworkSeparate PodNetwork = "Separate"
	PodNetworkFlat     PodNetwork = "Flat"
)

// ClusterIdentity is what the others know this cluster by.
type ClusterIdentity struct {
	// name is the cluster's name in the federation, an immutable DNS label. If another cluster
	// registered it first, Registered is False with reason NameConflict.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="cluster.name must be a DNS label: lower-case letters, digits and '-', beginning and ending with a letter or digit"
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="cluster.name cannot be changed: delete this MeshFederation and create one with the new name"
	Name string `json:"name"`

	// region is the region that routing policies refer to, usually the value of the nodes'
	// topology.kubernetes.io/region label.
	// +required
	Region RegionName `json:"region"`

	// zone is the zone of a cluster that lies entirely in one zone. A drain of that zone takes out the
	// whole cluster. Leave it empty if the cluster spans several zones.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Zone string `json:"zone,omitempty"`

	// jurisdiction is the cluster's legal area, for example "EU". Residency rules use it only for the
	// cluster that founds the federation, as that cluster's initial location. For other clusters they
	// use the location that an author has signed, or the one in authority.locations.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Jurisdiction string `json:"jurisdiction,omitempty"`

	// instanceID tells this cluster from another one of the same name. Only a cluster that is restored
	// from a backup sets it, to that of the original. Default: the UID of the namespace kube-system, or
	// the original's ID in a restored founder.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	InstanceID string `json:"instanceID,omitempty"`
}

// RegionName is a region's name, 1 to 63 characters: letters, digits, '-', '_'
// and '.', beginning and ending with a letter or digit (a label value).
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=63
// +kubebuilder:validation:XValidation:rule="self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')",message="a region must look like a label value: letters, digits, '-', '_' and '.', beginning and ending with a letter or digit"
type RegionName string

// PolicyStore is an etcd cluster and how to reach it.
type PolicyStore struct {
	// endpoints are the URLs of the etcd members, "https://host:port" each. Plain HTTP is
	// refused, because the store distributes trust bundles.
	// +required
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=9
	Endpoints []StoreEndpoint `json:"endpoints"`

	// tlsSecretRef names the Secret in causeway-system with the store's CA (ca.crt) and this
	// cluster's client certificate (tls.crt, tls.key). A missing Secret gives
	// PolicyStoreReady=False, reason SecretNotFound.
	// +required
	TLSSecretRef SecretReference `json:"tlsSecretRef"`

	// unsignedValues has no effect: a value in the store that is unsigned, or whose signature is
	// invalid, is always ignored.
	// +optional
	// +kubebuilder:default=Refuse
	// +kubebuilder:validation:Enum=Refuse;Accept
	UnsignedValues UnsignedValues `json:"unsignedValues,omitempty"`
}

// UnsignedValues is the type of a field that stored objects have, and that has no effect.
type UnsignedValues string

// The choices of PolicyStore.UnsignedValues.
const (
	UnsignedRefuse UnsignedValues = "Refuse"
	UnsignedAccept UnsignedValues = "Accept"
)

// StoreEndpoint is the URL of one etcd member.
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=300
// +kubebuilder:validation:XValidation:rule="self.matches('^https://([A-Za-z0-9.-]+|\\\\[[0-9A-Fa-f:.]+\\\\]):[0-9]{1,5}$')",message="a policy store endpoint must be written https://host:port"
type StoreEndpoint string

// SecretReference names a Secret in causeway-system.
type SecretReference struct {
	// name is the name of the Secret.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
}

// GatewaySpec says where peers reach this cluster's gateways.
type GatewaySpec struct {
	// addresses are static addresses, one per gateway replica. If the list has entries, the operator
	// advertises only these, so other clusters do not dial a replica that it lacks. Default: the
	// addresses that the operator discovers.
	// +optional
	// +listType=map
	// +listMapKey=instance
	// +kubebuilder:validation:MaxItems=16
	Addresses []GatewayAddress `json:"addresses,omitempty"`

	// port is the port for the entries of gateway.addresses that have none. It does not change the
	// port on which gateways listen. Default 15443.
	// +optional
	// +kubebuilder:default=15443
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	Port int32 `json:"port,omitempty"`

	// transit lets this cluster's gateways relay tunnels between other members that cannot reach
	// each other. The tunnels stay encrypted from end to end, and carry only services whose
	// residency allows this cluster's location. Default: false.
	// +optional
	Transit bool `json:"transit,omitempty"`
}

// GatewayAddress is where one gateway replica is reached.
type GatewayAddress struct {
	// instance is the name of the replica's Pod.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Instance string `json:"instance"`

	// address is "host" or "host:port", reachable from every other member.
	// +required
	Address Address `json:"address"`
}

// Address is "host" or "host:port"; an IPv6 address stands in brackets.
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=300
// +kubebuilder:validation:XValidation:rule="self.matches('^([A-Za-z0-9.-]+|\\\\[[0-9A-Fa-f:.]+\\\\])(:[0-9]{1,5})?$')",message="an address must be written host or host:port, an IPv6 address in brackets"
type Address string

// Seed is another member known beforehand.
type Seed struct {
	// cluster is the member's name.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="a seed's cluster must be a DNS label: lower-case letters, digits and '-'"
	Cluster string `json:"cluster"`

	// addresses are the member's gateways, "host" or "host:port". The default port is 15443.
	// +required
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Addresses []Address `json:"addresses"`

	// trustDomain is the member's trust domain. Default: this cluster's. If that is named after this
	// cluster, the default is the domain that is named after the member.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9._-]*$')",message="a seed's trustDomain must be a SPIFFE trust domain without the scheme"
	TrustDomain string `json:"trustDomain,omitempty"`

	// bundle holds the CA certificates of the member's trust domain, as PEM. Default: its entry in
	// trustBundles. In a shared trust domain, it counts only if trustDomain is set.
	// +optional
	// +kubebuilder:validation:MaxLength=65536
	// +kubebuilder:validation:XValidation:rule="size(self) == 0 || self.contains('-----BEGIN CERTIFICATE-----')",message="a seed's bundle must be PEM with at least one CERTIFICATE block"
	Bundle string `json:"bundle,omitempty"`
}

// TrustBundle is the certificate authorities of one trust domain.
type TrustBundle struct {
	// trustDomain is the SPIFFE trust domain, without the scheme.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=255
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9._-]+$')",message="trustDomain must be a SPIFFE trust domain without the scheme, for example mesh.example.org"
	TrustDomain string `json:"trustDomain"`

	// pem holds one or more CERTIFICATE blocks. A value without a valid certificate gives Ready=False,
	// reason InvalidSpec, and the previous bundles stay in use.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=65536
	// +kubebuilder:validation:XValidation:rule="self.contains('-----BEGIN CERTIFICATE-----')",message="pem must hold at least one CERTIFICATE block"
	PEM string `json:"pem"`
}

// IssuerReference names a cert-manager issuer.
type IssuerReference struct {
	// name is the name of the issuer.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`

	// kind is Issuer (in causeway-system), ClusterIssuer, or the kind of an external issuer. A
	// ClusterIssuer lets every namespace get a mesh certificate, unless an approval policy prevents
	// that.
	// +optional
	// +kubebuilder:default=Issuer
	// +kubebuilder:validation:MaxLength=63
	Kind string `json:"kind,omitempty"`

	// group is the issuer's API group. Default cert-manager.io. For other groups, the operator
	// checks only the Certificate's condition, not the issuer.
	// +optional
	// +kubebuilder:default=cert-manager.io
	// +kubebuilder:validation:MaxLength=253
	Group string `json:"group,omitempty"`
}

// IdentitySpec says how long certificates live.
//
// +kubebuilder:validation:XValidation:rule="duration(self.duration) >= duration('1h') && duration(self.duration) <= duration('2160h')",message="identity.duration must lie between 1h and 2160h (90 days)"
// +kubebuilder:validation:XValidation:rule="duration(self.renewBefore) >= duration('5m') && duration(self.renewBefore) < duration(self.duration)",message="identity.renewBefore must be at least 5m and shorter than identity.duration"
type IdentitySpec struct {
	// duration is a certificate's lifetime, 1h to 2160h. Default 24h.
	// +optional
	// +kubebuilder:default="24h"
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	Duration *metav1.Duration `json:"duration,omitempty"`

	// renewBefore is how long before expiry a certificate is renewed, and so how long the
	// issuer may be unavailable. It is at least 5m and shorter than duration. Default 8h.
	// +optional
	// +kubebuilder:default="8h"
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:Pattern=`^([0-9]+(\.[0-9]+)?(s|m|h))+$`
	RenewBefore *metav1.Duration `json:"renewBefore,omitempty"`

	// commonName is put into the certificates' subject, for issuers that require one, such as
	// Vault by default. Causeway itself goes by the SPIFFE ID alone. Default: none.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	CommonName string `json:"commonName,omitempty"`
}
