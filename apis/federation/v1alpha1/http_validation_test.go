package v1alpha1_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// httpPolicy has nothing but a target and spec.http, which is given as YAML.
func httpPolicy(t *testing.T, http string) *unstructured.Unstructured {
	t.Helper()
	return fromYAML(t, []byte(`
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {generateName: p-, namespace: default}
spec: {targetRefs: [{name: checkout}], http: `+http+`}`))
}

func fromYAML(t *testing.T, text []byte) *unstructured.Unstructured {
	t.Helper()
	var o unstructured.Unstructured
	if err := yaml.Unmarshal(text, &o.Object); err != nil {
		t.Fatal(err)
	}
	return &o
}

func TestHTTPRulesSurviveAnUpdateByATypedClient(t *testing.T) {
	for http, want := range map[string]string{
		`{}`:                                     `{}`,
		`{retries: {}}`:                          `{"retries":{}}`,
		`{timeout: 24h, perTryTimeout: 24h}`:     `{"timeout":"24h0m0s","perTryTimeout":"24h0m0s"}`,
		`{timeout: 1ms, retries: {backoff: 0s}}`: `{"timeout":"1ms","retries":{"backoff":"0s"}}`,
		`{retries: {attempts: 0, codes: []}}`:    `{"retries":{"attempts":0,"codes":[]}}`,
		`{retries: {attempts: 10, codes: [400, 599], backoff: 1m}}`:               `{"retries":{"attempts":10,"codes":[400,599],"backoff":"1m0s"}}`,
		`{session: {cookie: a, secure: true, sameSite: None, partitioned: true}}`: `{"session":{"cookie":"a","secure":true,"sameSite":"None","partitioned":true}}`,
	} {
		t.Run(http, func(t *testing.T) {
			created := httpPolicy(t, http)
			if err := kube.Create(t.Context(), created, client.FieldValidation("Strict")); err != nil {
				t.Fatal(err)
			}
			var read api.RoutingPolicy
			if err := kube.Get(t.Context(), client.ObjectKeyFromObject(created), &read); err != nil {
				t.Fatal(err)
			}
			updated := read.DeepCopy()
			if err := kube.Update(t.Context(), updated); err != nil {
				t.Fatal(err)
			}
			if got, err := json.Marshal(updated.Spec.HTTP); err != nil || string(got) != want {
				t.Errorf("got %s (%v), want %s", got, err, want)
			}
		})
	}
}

func TestHTTPRulesBeyondTheirLimitsAreRefused(t *testing.T) {
	var many []int
	for code := range 33 {
		many = append(many, 400+code)
	}
	codes, _ := json.Marshal(many)
	for http, says := range map[string]string{
		`{timeout: 0s}`:                             "leave it out for no bound",
		`{timeout: 25h}`:                            "timeout must lie between 1ms and 24h",
		`{timeout: soon}`:                           "spec.http.timeout",
		`{timeout: -1s}`:                            "spec.http.timeout",
		`{timeout: 9999999999h}`:                    "spec.http.timeout",
		`{perTryTimeout: 0.5ms}`:                    "perTryTimeout must lie between 1ms and 24h",
		`{timeout: 1s, perTryTimeout: 1001ms}`:      "perTryTimeout must not lie above timeout",
		`{timeout: 1s, retries: {backoff: 1s}}`:     "backoff must lie below timeout",
		`{retries: {backoff: 61s}}`:                 "backoff must be 0s or lie between 1ms and 1m",
		`{retries: {attempts: 11}}`:                 "less than or equal to 10",
		`{retries: {attempts: -1}}`:                 "greater than or equal to 0",
		`{session: {cookie: a, sameSite: None}}`:    "set secure to true",
		`{session: {cookie: a, partitioned: true}}`: "set secure to true",
		`{session: {cookie: a, sameSite: lax}}`:     "Unsupported value",
		`{session: {header: a, secure: true}}`:      "attributes of a cookie",
		`{retries: {codes: [399]}}`:                 "greater than or equal to 400",
		`{retries: {codes: [600]}}`:                 "less than or equal to 599",
		`{retries: {codes: [503, 503]}}`:            "Duplicate value",
		`{retries: {codes: ` + string(codes) + `}}`: "at most 32 items",
	} {
		t.Run(http, func(t *testing.T) { refused(t, httpPolicy(t, http), says) })
	}
}

func TestTheHTTPSampleIsTaken(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "config", "samples", "routingpolicy-http.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	sample := fromYAML(t, text)
	sample.SetNamespace("default")
	if err := kube.Create(t.Context(), sample, client.FieldValidation("Strict"), client.DryRunAll); err != nil {
		t.Error(err)
	}
}
