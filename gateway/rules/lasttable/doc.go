// Package lasttable keeps a gateway's route table in a file, so that a gateway that is
// started again serves with no operator.
//
// It owns the file: its format, its bounds and its age. It leaves to the gateway what a
// table from a file is worth: less than any that an operator says.
//
// Save and Load may be called from any goroutine; Run is called once.
//
// Invariants:
//  1. What Load returns is what some Save wrote, whole: a file that was cut short or
//     changed is an error.
//  2. A table of another cluster or federation, of another format, or older than MaxAge
//     is an error: nobody is trusted because of it.
//  3. The trust bundle of the gateway's own trust domain is not kept: the one that is
//     mounted counts.
//  4. After a reboot of the node Load returns no address of a pod: it may be another pod's by now.
package lasttable
