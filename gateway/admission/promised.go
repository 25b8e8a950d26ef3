package admission

// Limit is the process's memory limit in bytes as of the last look; 0 is none.
func (r *Room) Limit() int64 {
	if r == nil || r.Memory == nil {
		return 0
	}
	return r.Memory.limit.Load()
}

// CountPromised makes each look at memory count so many more bytes as in use: those that others may
// make the process hold at any moment, without asking again. Call it before Memory.Run.
func (r *Room) CountPromised(bytes func() int64) {
	if r != nil && r.Memory != nil {
		r.Memory.promised = bytes
	}
}

// withPromised is a look at memory as if the promised bytes had come.
func (m *Memory) withPromised(now memory) memory {
	m.limit.Store(int64(now.limit)) //nolint:gosec // it has come from an int64
	if m.promised == nil {
		return now
	}
	bytes := uint64(max(0, m.promised())) //nolint:gosec // not negative
	now.needed, now.total, now.group.used = now.needed+bytes, now.total+bytes, now.group.used+bytes
	return now
}
