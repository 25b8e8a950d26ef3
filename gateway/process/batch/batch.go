// Package batch lets work gather before a goroutine is woken for it.
package batch

// GoLast calls f on a new goroutine that, as a rule, runs after those that are ready now. It is for a writer
// that collects what they have to send.
//
// Go's scheduler runs the newest goroutine next, and moves the one that had that place to the end of the thread's
// queue. With runtime.Gosched instead, an idle thread would take f at once. Only the size of a batch depends on this.
func GoLast(f func()) {
	go f()
	go func() {}()
}
