package socket

// PaceReads has the reader call pace with the bytes that it has read, before it waits for more. pace may block.
func (c *Conn) PaceReads(pace func(bytes int)) { c.pace.Store(&readPace{wait: pace}) }

// readPace is used by the reader alone.
type readPace struct {
	wait func(bytes int)
	read int // since the last wait
}

func (p *readPace) add(bytes int) {
	if p != nil {
		p.read += bytes
	}
}

func (p *readPace) await() {
	if p != nil && p.read > 0 {
		p.wait(p.read)
		p.read = 0
	}
}
