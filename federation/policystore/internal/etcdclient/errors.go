package etcdclient

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/causeway-mesh/causeway/internal/hostdial"
)

// The errors that Classify tells apart. Package policystore exports and documents them.
var (
	ErrUnreachable = errors.New("policy store is unreachable")
	ErrUntrusted   = errors.New("policy store is not trusted, or does not trust this client")
	ErrForbidden   = errors.New("policy store denied the request")
	ErrNoSpace     = errors.New("policy store has no space left")
)

// Classify wraps an error of the etcd client in the error of this package that describes it, if
// there is one. After a timeout it dials the endpoints itself, to find out whether TLS is the cause.
func (c Config) Classify(err error) error {
	if err == nil {
		return nil
	}
	for _, done := range []error{context.Canceled, ErrUnreachable, ErrUntrusted, ErrForbidden, ErrNoSpace} {
		if errors.Is(err, done) {
			return err
		}
	}
	code := status.Code(err)
	if ee, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		code = ee.Code()
	}
	switch {
	case errors.Is(err, rpctypes.ErrNoSpace):
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	case code == codes.PermissionDenied || code == codes.Unauthenticated:
		return fmt.Errorf("%w: %w", ErrForbidden, err)
	case errors.Is(err, context.DeadlineExceeded) || code == codes.Unavailable || code == codes.DeadlineExceeded:
		if why := c.handshake(); errors.Is(why, hostdial.ErrProxy) {
			return fmt.Errorf("%w: %w", ErrUnreachable, why)
		} else if why != nil {
			return fmt.Errorf("%w: %w", ErrUntrusted, why)
		}
		return fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	return err
}

// WithRemedy classifies an error and adds the store's address and what the user can do. prefix
// is that of the keys that the request needed.
func (c Config) WithRemedy(err error, prefix string) error {
	err = c.Classify(err)
	remedy := ""
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrUntrusted):
		remedy = "; check that the CA has signed the store's certificate, that the certificate names this address, and that the store trusts the client certificate"
	case errors.Is(err, ErrUnreachable):
		remedy = "; check that it runs and that the address is right"
	case errors.Is(err, ErrForbidden):
		remedy = "; give the client certificate's user read and write access to " + prefix
	}
	return fmt.Errorf("policy store at %s: %w%s", c.Addresses(), err, remedy)
}
