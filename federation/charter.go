package federation

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// The limits of a Charter. The size of a stored value bounds it too.
const (
	// MaxAuthors bounds the authors that a charter names.
	MaxAuthors = 16
	// MaxRevocations bounds the policies and drains that are revoked while their holder has not deleted them.
	MaxRevocations = 256
)

// Charter is the authors' signed statement of who they are, where clusters are, and what counts no more.
// The zero value says nothing. Nobody may change one that is shared: see Next.
type Charter struct {
	// Sequence numbers the versions from 1. By is the author that made this one.
	Sequence uint64      `json:"sequence"`
	By       ClusterName `json:"by"`
	// Founder is the cluster that members trust without an admission; empty once it has left or was replaced.
	Founder ClusterName `json:"founder"`
	// Authors is empty until they are first changed. The list that a member has started with holds till then.
	Authors []ClusterName `json:"authors"`
	// Anchors restate the authors' admissions, which then depend on no other cluster.
	Anchors []Anchor `json:"anchors"`
	// Placements replace the locations that clusters were admitted with.
	Placements []Placement `json:"placements"`
	// Voters are the clusters that should run the members of the built-in store.
	Voters []ClusterName `json:"voters"`
	// Revoked are the policies, drains and export rules that an author has deleted for another.
	Revoked []Revocation `json:"revoked"`
	// Retired are the clusters that have left or were replaced. Their names are free.
	Retired []Incarnation `json:"retired"`
	// Roster records the members that manifests have declared.
	Roster Roster `json:"roster,omitzero"`
	// Recovered is the recovery that has made the store.
	Recovered Recovered `json:"recovered,omitzero"`
}

// Incarnation is one of the clusters that have had a name.
type Incarnation struct {
	Cluster ClusterName `json:"cluster"`
	// Token is that of its admission; empty for a cluster that has none.
	Token string `json:"token"`
}

// Placement is where a cluster is.
type Placement struct {
	Incarnation
	Region       Region       `json:"region"`
	Jurisdiction Jurisdiction `json:"jurisdiction"`
}

// Location is the place without the cluster.
func (p Placement) Location() Location {
	return Location{Region: p.Region, Jurisdiction: p.Jurisdiction}
}

// Anchor is an Admission as a charter restates it.
type Anchor struct {
	Placement
	Bundle     string `json:"bundle"`
	InstanceID string `json:"instanceID"`
}

// Incarnation is the cluster that the admission is for.
func (a Admission) Incarnation() Incarnation { return Incarnation{a.Cluster, a.Token} }

// Anchor restates the admission.
func (a Admission) Anchor() Anchor {
	return Anchor{Placement{a.Incarnation(), a.Location.Region, a.Location.Jurisdiction}, a.Bundle, a.InstanceID}
}

// Admission returns the anchor as an admission of the cluster by itself.
func (a Anchor) Admission(federationName string) Admission {
	domain := ClusterTrustDomain(federationName, a.Cluster)
	return Admission{
		Author: a.Cluster, AuthorDomain: domain, Token: a.Token, Cluster: a.Cluster, TrustDomain: domain,
		Bundle: a.Bundle, Location: a.Location(), InstanceID: a.InstanceID,
	}
}

// Revocation takes another author's value out of force.
type Revocation struct {
	// Origin, Namespace and Name are the ID of a policy or a drain, or ExportRulesOf an author.
	Origin    ClusterName `json:"origin"`
	Namespace string      `json:"namespace"`
	Name      string      `json:"name"`
	// Order is the policy's, so that one that is published anew counts. It is 0 for other values.
	Order uint64      `json:"order"`
	By    ClusterName `json:"by"`
	// Account is the Kubernetes user who has asked for it, by the word of By; empty is unknown.
	Account string `json:"account,omitempty"`
}

// ID names the revoked value.
func (r Revocation) ID() PolicyID { return PolicyID{r.Origin, r.Namespace, r.Name} }

// ExportRulesOf names an author's export rules among the policies. No RoutingPolicy can have that name.
func ExportRulesOf(author ClusterName) PolicyID {
	return PolicyID{Origin: author, Namespace: "causeway-system", Name: "Exporters"}
}

// Signer is the cluster whose signature keeps the policy in force.
func (p *Policy) Signer() ClusterName { return cmp.Or(p.Heir, p.ID.Origin) }

// Signer is the cluster whose signature keeps the rules in force.
func (r ExportRules) Signer() ClusterName { return cmp.Or(r.Heir, r.Author) }

// Next returns a copy for the author by to change.
func (c Charter) Next(by ClusterName) Charter {
	return Charter{
		Sequence: c.Sequence + 1, By: by, Founder: c.Founder, Authors: slices.Clone(c.Authors), Anchors: slices.Clone(c.Anchors),
		Placements: slices.Clone(c.Placements), Voters: slices.Clone(c.Voters), Revoked: slices.Clone(c.Revoked), Retired: slices.Clone(c.Retired),
		Roster: c.Roster, Recovered: Recovered{c.Recovered.Recovery, slices.Clone(c.Recovered.Lost)},
	}
}

// SameContent reports whether two charters differ in Sequence and By at most.
func (c Charter) SameContent(o Charter) bool {
	return c.Founder == o.Founder && slices.Equal(c.Authors, o.Authors) && slices.Equal(c.Anchors, o.Anchors) && slices.Equal(c.Placements, o.Placements) &&
		slices.Equal(c.Voters, o.Voters) && slices.Equal(c.Revoked, o.Revoked) && slices.Equal(c.Retired, o.Retired) && c.Roster.Equal(o.Roster) &&
		c.Recovered.Recovery == o.Recovered.Recovery && slices.Equal(c.Recovered.Lost, o.Recovered.Lost)
}

// Follows reports whether c is newer than old. Two versions have one number only if a store has lost the first.
func (c Charter) Follows(old Charter) bool {
	return cmp.Or(cmp.Compare(c.Sequence, old.Sequence), cmp.Compare(c.By, old.By)) > 0
}

// Revokes returns the revocation of a value, if there is one.
func (c Charter) Revokes(id PolicyID, order uint64) (Revocation, bool) {
	for _, r := range c.Revoked {
		if r.ID() == id && r.Order == order {
			return r, true
		}
	}
	return Revocation{}, false
}

// Anchored reports whether the charter restates an admission of the cluster.
func (c Charter) Anchored(cluster ClusterName) bool {
	return slices.ContainsFunc(c.Anchors, func(a Anchor) bool { return a.Cluster == cluster })
}

// Validate reports the limits that the charter exceeds.
func (c Charter) Validate() error {
	var errs []error
	if n := max(len(c.Authors), len(c.Anchors), len(c.Voters)); n > MaxAuthors {
		errs = append(errs, fmt.Errorf("%d authors, and at most %d are allowed: dismiss one with `causewayctl authors remove`", n, MaxAuthors))
	}
	if len(c.Roster.Entries) > MaxAdmissions {
		errs = append(errs, fmt.Errorf("%d names are declared, which is the limit: set `removed: true` for clusters that are gone", MaxAdmissions))
	}
	if len(c.Revoked) > MaxRevocations {
		errs = append(errs, fmt.Errorf("%d policies and drains are deleted while their author is away, which is the limit: bring it back, or remove it", MaxRevocations))
	}
	return errors.Join(errs...)
}

// Amendment is a person's request to change the charter. Each of its parts can be repeated.
type Amendment struct {
	AddAuthors    []ClusterName `json:"addAuthors,omitempty"`
	RemoveAuthors []ClusterName `json:"removeAuthors,omitempty"`
	// Locate moves a cluster. Its Token is ignored.
	Locate *Placement    `json:"locate,omitempty"`
	Voters []ClusterName `json:"voters,omitempty"`
	// Revoke deletes other authors' values. By is ignored.
	Revoke []Revocation `json:"revoke,omitempty"`
}
