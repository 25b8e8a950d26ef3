package socket

import "github.com/causeway-mesh/causeway/gateway/process/watchdog"

// Ping returns unless the poller of all connections is stuck.
func Ping() { watchdog.Pass(&all.mu) }
