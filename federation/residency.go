package federation

// Location is where a cluster stands, on the word of the federation's authority and not on
// the cluster's own.
type Location struct {
	Region       Region
	Jurisdiction Jurisdiction
}

// NoRegion is no cluster's. A residency that cannot be read allows nothing but it.
const NoRegion Region = "(none: this residency cannot be read)"

// ClosedResidency stands for one that cannot be read.
func ClosedResidency() Residency { return Residency{AllowedRegions: []Region{NoRegion}} }

// Permits says whether a service may be carried to or from a place, and which rule forbids
// it otherwise. What is not attested (ok is false) is not allowed where anything is asked.
func (r Residency) Permits(at Location, ok bool) (rule string, allowed bool) {
	switch {
	case !r.Restricts():
		return "", true
	case !ok:
		return "location not attested", false
	}
	for _, check := range [...]struct {
		rule    string
		refuses bool
	}{
		{"deniedRegions", forbids(nil, r.DeniedRegions, at.Region)},
		{"deniedJurisdictions", forbids(nil, r.DeniedJurisdictions, at.Jurisdiction)},
		{"allowedRegions", forbids(r.AllowedRegions, nil, at.Region)},
		{"allowedJurisdictions", forbids(r.AllowedJurisdictions, nil, at.Jurisdiction)},
	} {
		if check.refuses {
			return check.rule, false
		}
	}
	return "", true
}

// Restricts says whether the residency asks for anything.
func (r Residency) Restricts() bool {
	return len(r.AllowedRegions)+len(r.DeniedRegions)+len(r.AllowedJurisdictions)+len(r.DeniedJurisdictions) > 0
}

// Asks says whether there is anything that binds a service: places, or the age of the rules.
func (r Residency) Asks() bool { return r.MaxPolicyAge > 0 || r.Restricts() }

// OnlyResidency says whether the rules ask for a residency, and set nothing else.
func (r *Rules) OnlyResidency() bool { return r.Residency.Asks() && r.setsSame(&Rules{}) }

// forbids: an unknown place (empty) is neither allowed nor safe from being denied.
func forbids[T ~string](allowed, denied []T, at T) bool {
	if len(allowed) == 0 && len(denied) == 0 {
		return false
	}
	for _, d := range denied {
		if at == "" || d == at {
			return true
		}
	}
	if len(allowed) == 0 {
		return false
	}
	for _, a := range allowed {
		if at != "" && a == at {
			return false
		}
	}
	return true
}

// Tighter says whether r forbids a place that o allows, or trusts an old policy for less
// time.
func (r Residency) Tighter(o Residency) bool {
	if r.MaxPolicyAge > 0 && (o.MaxPolicyAge == 0 || r.MaxPolicyAge < o.MaxPolicyAge) {
		return true
	}
	regions, aRegion := narrows(r.AllowedRegions, r.DeniedRegions, o.AllowedRegions, o.DeniedRegions)
	jurisdictions, aJurisdiction := narrows(r.AllowedJurisdictions, r.DeniedJurisdictions, o.AllowedJurisdictions, o.DeniedJurisdictions)
	return regions && aJurisdiction || jurisdictions && aRegion
}

// narrows says whether lists forbid anything that the earlier ones did not, and whether those
// allowed anything. What no list names is all alike, and stands for itself once.
func narrows[T ~string](allowed, denied, wasAllowed, wasDenied []T) (narrower, any bool) {
	for _, places := range [][]T{allowed, denied, wasAllowed, wasDenied, {"", "(another)"}} {
		for _, at := range places {
			was := !forbids(wasAllowed, wasDenied, at)
			any = any || was
			narrower = narrower || was && forbids(allowed, denied, at)
		}
	}
	return narrower, any
}
