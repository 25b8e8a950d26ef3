// Package internal groups small helpers that know nothing of a federation, such as backoff and audit records, and those for tests.
//
// Its packages import nothing of Causeway but apis.
package internal
