package federation

// MaxExportedPorts bounds the service ports of all exports of one cluster. Gossip carries the health of so many.
const MaxExportedPorts = 1000

// PortCount is how many of the export's ports count towards MaxExportedPorts.
func (e *Export) PortCount() (n int) {
	for range e.CarriedPorts() {
		n++
	}
	return n
}
