package signature

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

var (
	k       = schema.NewKeys("prod")
	service = federation.ServiceName{Namespace: "shop", Name: "x"}
)

func operator(c federation.ClusterName) identity.ID {
	return identity.ID{TrustDomain: "d", Federation: "prod", Cluster: c, Role: identity.RoleOperator}
}

// certificate is one that ca issues; id may be any.
func certificate(t testing.TB, ca *identitytest.CA, id identity.ID) *tls.Certificate {
	t.Helper()
	cert, err := tls.X509KeyPair(ca.Issue(id))
	if err != nil {
		t.Fatal(err)
	}
	return &cert
}

type item struct {
	key   string
	value []byte
}

func verifier(source *identity.Source) *Verifier {
	return NewVerifier(Config{Federation: "prod", VerifyChain: source.VerifyRested})
}

func (v *Verifier) content(i item) ([]byte, error) {
	at, err := k.Parse(i.key)
	if err != nil {
		return nil, err
	}
	return v.Verify(i.key, at, i.value, &Origin{})
}

func (v *Verifier) verdict(i item) error {
	_, err := v.content(i)
	return err
}

// exportBy is an export of cluster a, as cert would publish it.
func exportBy(t testing.TB, cert *tls.Certificate) item {
	t.Helper()
	return signed(t, cert, k.Export("a", service), must(schema.EncodeExport(federation.Export{Order: 1}, nil)))
}

func signed(t testing.TB, cert *tls.Certificate, key string, content []byte) item {
	t.Helper()
	return item{key, must(Sign(cert, key, content))}
}

func must(value []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return value
}

// fields edits a value's JSON.
func fields(t *testing.T, i item, edit func(map[string]json.RawMessage)) item {
	t.Helper()
	f := map[string]json.RawMessage{}
	if err := json.Unmarshal(i.value, &f); err != nil {
		t.Fatal(err)
	}
	edit(f)
	i.value, _ = json.Marshal(f)
	return i
}

func TestOnlyTheKeysOwnClusterIsBelieved(t *testing.T) {
	ca, foreign := identitytest.NewCA(t, "d"), identitytest.NewCA(t, "d")
	partner := identitytest.NewCA(t, "partner")
	source := ca.Source(operator("b"))
	if err := source.SetBundle("partner", partner.Bundle()); err != nil {
		t.Fatal(err)
	}
	own := certificate(t, ca, operator("a"))
	gateway, elsewhere, namesake := operator("a"), operator("a"), operator("a")
	gateway.Role, elsewhere.Federation, namesake.TrustDomain = identity.RoleGateway, "test", "partner"
	good := exportBy(t, own)
	moved := good
	moved.key = k.Export("a", federation.ServiceName{Namespace: "shop", Name: "y"})
	long := *own
	for len(long.Certificate) <= identity.MaxChainCerts {
		long.Certificate = append(long.Certificate, long.Certificate[1])
	}
	big := *own
	big.Certificate = [][]byte{own.Certificate[0], make([]byte, identity.MaxChainBytes)}
	rollout := must(schema.EncodeRollout(federation.Rollout{Phase: federation.RolloutPaused, Coordinator: "a"}, nil))
	rolloutKey := k.Rollout(federation.PolicyID{Origin: "c", Namespace: "shop", Name: "p"})
	for name, c := range map[string]struct {
		item item
		want error
	}{
		"its own":                         {good, nil},
		"a policy's of its own":           {signed(t, own, k.Policy(federation.PolicyID{Origin: "a", Namespace: "shop", Name: "p"}), must(schema.EncodePolicy(&federation.Policy{Order: 1, PolicyVersion: federation.PolicyVersion{Scope: federation.ScopeNamespace}}, nil, nil))), nil},
		"another cluster":                 {exportBy(t, certificate(t, ca, operator("c"))), ErrWrongAuthor},
		"its gateway":                     {exportBy(t, certificate(t, ca, gateway)), ErrWrongAuthor},
		"it in another federation":        {exportBy(t, certificate(t, ca, elsewhere)), ErrWrongAuthor},
		"a namesake of a partner's":       {exportBy(t, certificate(t, partner, namesake)), ErrWrongAuthor},
		"a foreign CA":                    {exportBy(t, certificate(t, foreign, operator("a"))), ErrUntrusted},
		"a partner under our domain":      {exportBy(t, certificate(t, partner, operator("a"))), ErrUntrusted},
		"moved to another key":            {moved, ErrMismatch},
		"no signature":                    {fields(t, good, func(f map[string]json.RawMessage) { delete(f, schema.SignatureField) }), ErrUnsigned},
		"a signature that is null":        {fields(t, good, func(f map[string]json.RawMessage) { f[schema.SignatureField] = json.RawMessage("null") }), ErrMismatch},
		"a signature that is none":        {fields(t, good, func(f map[string]json.RawMessage) { f[schema.SignatureField] = json.RawMessage("7") }), ErrMismatch},
		"an old signature on new content": {fields(t, good, func(f map[string]json.RawMessage) { f["earlyData"] = json.RawMessage("true") }), ErrMismatch},
		"a field added":                   {fields(t, good, func(f map[string]json.RawMessage) { f["later"] = json.RawMessage("1") }), ErrMismatch},
		"too many certificates":           {exportBy(t, &long), ErrMismatch},
		"a chain of too many bytes":       {exportBy(t, &big), ErrMismatch},
		"the coordinator":                 {signed(t, own, rolloutKey, rollout), nil},
		"not the coordinator it says":     {signed(t, certificate(t, ca, operator("c")), rolloutKey, rollout), ErrWrongAuthor},
	} {
		s := verifier(source)
		s.cfg.Domain = func(federation.ClusterName) (federation.TrustDomain, bool) { return "d", true }
		if err := s.verdict(c.item); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestNoFlippedByteIsBelieved(t *testing.T) {
	ca := identitytest.NewCA(t, "d")
	s, good := verifier(ca.Source(operator("b"))), exportBy(t, certificate(t, ca, operator("a")))
	_, env, err := split(good.value)
	if err != nil {
		t.Fatal(err)
	}
	for at := range good.value {
		bad := good
		bad.value = append([]byte(nil), good.value...)
		bad.value[at] ^= 1
		if s.verdict(bad) == nil {
			// The last character of base64 has bits that mean nothing.
			if _, same, err := split(bad.value); err != nil || !cmp.Equal(env, same) {
				t.Errorf("byte %d: %s", at, bad.value)
			}
		}
	}
}

// Go merges what an object's field holds when it stands there twice.
func TestWhatIsDecodedIsWhatWasSigned(t *testing.T) {
	ca := identitytest.NewCA(t, "d")
	key := k.Policy(federation.PolicyID{Origin: "a", Namespace: "shop", Name: "p"})
	good := signed(t, certificate(t, ca, operator("a")), key, []byte(`{"order":1,"reach":{"scope":"Namespace"},"rollout":{"bake":"1s"},"schemaVersion":1}`))
	good.value = []byte(`{"rollout":{"maxErrorsPerMille":7},` + string(good.value[1:]))
	content := must(verifier(ca.Source(operator("b"))).content(good))
	p, err := schema.DecodePolicy(schema.Ref{Cluster: "a", Namespace: "shop", Name: "p"}, content, 1)
	if err != nil {
		t.Fatal(err)
	}
	if got := p.Rollout; got.MaxErrors.Known || got.Bake != time.Second {
		t.Errorf("smuggled in: %+v", got)
	}
}

// What is written as we write it is not parsed to be verified, and means the same.
func TestASignatureIsCutOutAsItIsParsed(t *testing.T) {
	ca := identitytest.NewCA(t, "d")
	cert := certificate(t, ca, operator("a"))
	id := federation.PolicyID{Origin: "a", Namespace: "shop", Name: "p"}
	for name, i := range map[string]item{
		"the last field":       exportBy(t, cert),
		"a field among others": signed(t, cert, k.Policy(id), must(schema.EncodePolicy(&federation.Policy{Order: 1, PolicyVersion: federation.PolicyVersion{Labels: map[string]string{"a<b": `"seal":{`}}}, nil, nil))),
	} {
		want, env, err := split(i.value)
		if err != nil {
			t.Fatal(err)
		}
		got, plain, ok := splitCanonical(i.value)
		ders, err := plain.ders()
		if !ok || err != nil || string(got) != string(want) || !cmp.Equal(env, &envelope{ders, plain.signature}) {
			t.Errorf("%s: %t, %v: %s, want %s", name, ok, err, got, want)
		}
	}
}

func TestAMissingSignatureIsToldFromAWrongOne(t *testing.T) {
	ca := identitytest.NewCA(t, "d")
	s := verifier(ca.Source(operator("b")))
	good := exportBy(t, certificate(t, ca, operator("a")))
	if err := s.verdict(fields(t, good, func(f map[string]json.RawMessage) { delete(f, schema.SignatureField) })); !errors.Is(err, ErrUnsigned) {
		t.Errorf("no signature: %v", err)
	}
	if err := s.verdict(fields(t, good, func(f map[string]json.RawMessage) { f["headless"] = json.RawMessage("true") })); !errors.Is(err, ErrMismatch) {
		t.Errorf("a wrong signature: %v", err)
	}
}

func TestNothingIsWrittenThatNobodyWouldBelieve(t *testing.T) {
	ca := identitytest.NewCA(t, "d")
	content, _ := schema.EncodeExport(federation.Export{Order: 1}, nil)
	for name, source := range map[string]*identity.Source{
		"no certificate yet": identity.NewSource(),
		"another cluster's":  ca.Source(operator("c")),
	} {
		if _, err := NewSigner(verifier(source), source.Certificate).Sign(k.Export("b", service), content); !errors.Is(err, ErrNoSigner) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
