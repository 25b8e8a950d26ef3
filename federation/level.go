package federation

// Level is a protocol level: it says what an operator or a gateway understands. A member's registration, a gateway's
// report and a tunnel's HELLO each have one. A feature that the latest release lacks compares its peer's level.
// A peer or a stored registration that states none has level 0.
type Level uint32

const (
	// MinLevel is that of the latest release. A peer below it is refused.
	MinLevel Level = 10
	// CurrentLevel is that of this program.
	CurrentLevel Level = 11
)

// Outdated says whether the member has registered a level that this program does not work with.
func (m *Member) Outdated() bool { return m.InstanceID != "" && m.Level < MinLevel }
