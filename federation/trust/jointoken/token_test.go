package jointoken_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

func sample(t testing.TB) (jointoken.Token, string) {
	t.Helper()
	domain := federation.ClusterTrustDomain("prod", "us-east")
	token := jointoken.Token{
		Expires: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC), Federation: "prod", Cluster: "eu-west", Region: "eu-west-1", Jurisdiction: "EU",
		Inviter: jointoken.Inviter{
			Cluster: "us-east", TrustDomain: domain, Addresses: []string{"gw.example.org:15443", "[2001:db8::1]:443"},
			Bundle: string(identitytest.NewCA(t, domain).Bundle()),
		},
	}
	token.ID, token.Secret = jointoken.NewCredentials()
	text, err := token.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return token, text
}

func TestATokenSurvivesBeingPasted(t *testing.T) {
	want, text := sample(t)
	for name, pasted := range map[string]string{
		"as it is":   text,
		"spaces":     "  " + text + " \t\n",
		"wrapped":    text[:70] + "\r\n " + text[70:] + "\r\n",
		"UTF-8 mark": "\uFEFF" + text,
		"UTF-16":     "\xff\xfe" + strings.Join(strings.Split(text+"\r\n", ""), "\x00") + "\x00",
	} {
		got, err := jointoken.Parse(pasted)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v %s", name, err, diff)
		}
	}
}

func TestEveryTruncationIsRefused(t *testing.T) {
	_, text := sample(t)
	for n := len("causeway-join-"); n < len(text); n++ {
		if _, err := jointoken.Parse(text[:n]); !errors.Is(err, jointoken.ErrInvalid) || !strings.Contains(err.Error(), "truncated") {
			t.Fatalf("the first %d bytes: %v", n, err)
		}
	}
}

func TestBadTextIsRefusedWithItsCause(t *testing.T) {
	_, text := sample(t)
	for want, bad := range map[string]string{
		"empty":          " \r\n",
		"does not begin": "Error: no such context",
		"upgrade":        strings.Replace(text, "-v1.", "-v2.", 1),
		"damaged":        text[:40] + "A" + text[40:],
		"more than":      text + strings.Repeat(" ", jointoken.MaxBytes),
	} {
		if _, err := jointoken.Parse(bad); !errors.Is(err, jointoken.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestBadContentIsNotEncoded(t *testing.T) {
	for want, spoil := range map[string]func(*jointoken.Token){
		"cluster name":   func(t *jointoken.Token) { t.Cluster = "EU.west" },
		"region":         func(t *jointoken.Token) { t.Region = "" },
		"jurisdiction":   func(t *jointoken.Token) { t.Jurisdiction = "E\nU" },
		"inviter itself": func(t *jointoken.Token) { t.Cluster = t.Inviter.Cluster },
		"0 addresses":    func(t *jointoken.Token) { t.Inviter.Addresses = nil },
		"host:port":      func(t *jointoken.Token) { t.Inviter.Addresses = []string{"gw.example.org"} },
		"roots":          func(t *jointoken.Token) { t.Inviter.Bundle = "" },
		"secret":         func(t *jointoken.Token) { t.Secret = t.Secret[:8] },
	} {
		token, _ := sample(t)
		spoil(&token)
		if _, err := token.Encode(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestPrintingATokenHidesItsSecret(t *testing.T) {
	token, _ := sample(t)
	if got, want := fmt.Sprintf("%+v", token), "token "+token.ID+" for cluster eu-west of federation prod"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzParse(f *testing.F) {
	_, text := sample(f)
	f.Add(text)
	f.Add("causeway-join-v1..e3b0c442")
	f.Fuzz(func(t *testing.T, text string) {
		if token, err := jointoken.Parse(text); err == nil && token.Validate() != nil {
			t.Errorf("accepted an invalid token: %v", token.Validate())
		}
	})
}
