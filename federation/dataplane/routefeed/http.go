package routefeed

import (
	"math"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
)

func httpToPB(p federation.HTTPPolicy) *pb.HTTPPolicy {
	if p == (federation.HTTPPolicy{}) {
		return nil
	}
	out := &pb.HTTPPolicy{TimeoutUs: micros(p.Timeout), PerTryTimeoutUs: micros(p.PerTryTimeout), SessionHeader: p.Session.Header, SessionCookie: p.Session.Cookie,
		SessionSecure: p.Session.Secure, SessionSameSite: p.Session.SameSite, SessionPartitioned: p.Session.Partitioned}
	for _, r := range p.Reads.All() {
		out.Reads = append(out.Reads, &pb.HTTPRead{Service: r.Service, Method: r.Method, Path: r.Path, Prefix: r.Prefix})
	}
	if r := p.Retries; r != nil {
		out.Retries = &pb.HTTPRetries{Attempts: uint32(r.Attempts), BackoffUs: micros(r.Backoff)} //nolint:gosec // validated: 0 to 10
		for _, code := range r.Codes {
			out.Retries.Codes = append(out.Retries.Codes, uint32(code)) //nolint:gosec // validated: 400 to 599
		}
	}
	return out
}

// httpFromPB cuts values down to their bounds: an error would cost the gateway its whole table.
func httpFromPB(in *pb.HTTPPolicy) federation.HTTPPolicy {
	out := federation.HTTPPolicy{Timeout: fromMicros(in.GetTimeoutUs()), PerTryTimeout: fromMicros(in.GetPerTryTimeoutUs())}
	var reads []federation.HTTPRead
	for _, r := range in.GetReads() {
		read := federation.HTTPRead{Service: r.GetService(), Method: r.GetMethod(), Path: r.GetPath(), Prefix: r.GetPrefix()}
		if read.Validate() == nil && len(reads) < federation.MaxHTTPReads {
			reads = append(reads, read)
		}
	}
	out.Reads = federation.ReadsOf(reads)
	session := federation.HTTPSession{Header: in.GetSessionHeader(), Cookie: in.GetSessionCookie(),
		Secure: in.GetSessionSecure(), SameSite: in.GetSessionSameSite(), Partitioned: in.GetSessionPartitioned()}
	if session.Validate() == nil {
		out.Session = session
	}
	r := in.GetRetries()
	if r == nil {
		return out
	}
	out.Retries = &federation.HTTPRetries{Attempts: int(min(r.GetAttempts(), federation.MaxHTTPRetries)), Backoff: fromMicros(r.GetBackoffUs())}
	for _, code := range r.GetCodes() {
		if code >= federation.MinRetryCode && code <= federation.MaxRetryCode && len(out.Retries.Codes) < federation.MaxPolicyList {
			out.Retries.Codes = append(out.Retries.Codes, int(code))
		}
	}
	return out
}

func fromMicros(us uint64) time.Duration {
	return time.Duration(min(us, math.MaxInt64/1000)) * time.Microsecond //nolint:gosec // bounded
}
