package federation

// Level is a protocol level: it says what an operator or a gateway understands. A member's registration, a gateway's
// report and a tunnel's HELLO each have one. A feature that the latest release lacks compares its peer's level.
//
// Release 0.9.0 states no level. It has every capability flag of those three messages, which counts as level 9. A peer
// that lacks a flag has level 0.
type Level uint32

const (
	// MinLevel is that of the latest release. A peer below it is refused.
	MinLevel Level = 9
	// LevelSharedAccess is the first at which an exporter shares its access rules, and enforces those of others.
	LevelSharedAccess Level = 10
	// LevelInheritance is the first at which a service takes settings from broader policies.
	LevelInheritance Level = 10
	// CurrentLevel is that of this program.
	CurrentLevel Level = 10
)

// LevelOf returns the level of a peer, from the one that it states, or else from whether it has every capability flag.
func LevelOf(stated Level, hasAllFlags bool) Level {
	if stated == 0 && hasAllFlags {
		return 9
	}
	return stated
}

// Outdated says whether the member has registered a level that this program does not work with.
func (m *Member) Outdated() bool { return m.InstanceID != "" && m.Level < MinLevel }
