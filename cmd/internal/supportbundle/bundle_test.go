package supportbundle

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation/adminapi"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// Every planted credential has this in it, so that one search finds them all.
const planted = "PLANTED"

type handlerTransport http.HandlerFunc

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	return w.Result(), nil
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func unpack(t *testing.T, archive io.Reader) map[string]string {
	t.Helper()
	plain, err := gzip.NewReader(archive)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for entries := tar.NewReader(plain); ; {
		header, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return files
		} else if err != nil {
			t.Fatal(err)
		}
		content, _ := io.ReadAll(entries)
		files[strings.TrimPrefix(header.Name, root+"/")] = string(content)
	}
}

// plant puts credentials wherever users do, and returns the namespace.
func plant(t *testing.T, server *controllertest.APIServer, key string) string {
	kube := server.Client
	namespace := controllertest.Namespace(t, kube, "causeway")
	meta := func(name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{
			Namespace: namespace, Name: name, Labels: map[string]string{"app.kubernetes.io/part-of": "causeway", "app.kubernetes.io/name": "causeway-gateway"},
			Annotations: map[string]string{
				"example.org/note": "PLANTED-in-an-annotation", "example.org/api-key": "PLANTED-annotated-key", "federation.causeway.dev/http": "Passthrough",
				corev1.LastAppliedConfigAnnotation: `{"env":[{"name":"X","value":"PLANTED-last-applied"}]}`,
			},
		}
	}
	container := corev1.Container{
		Name: "gateway", Image: "gateway", Ports: []corev1.ContainerPort{{Name: "admin", ContainerPort: 8081}},
		Args: []string{"--log-level=info", "--token=PLANTED-flag", "--db-password", "PLANTED-next-argument", "--proxy=https://me:PLANTED-url@proxy.example.org"},
		Env: []corev1.EnvVar{
			{Name: "DB_PASSWORD", Value: "PLANTED-password"}, {Name: "INNOCENT", Value: "PLANTED-innocent"}, {Name: "TLS", Value: key},
			{Name: "OTEL_EXPORTER_OTLP_HEADERS", Value: "x-team=PLANTED-header"}, {Name: "GOMEMLIMIT", Value: "483183820"},
		},
		ReadinessProbe: &corev1.Probe{ProbeHandler: corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{HTTPHeaders: []corev1.HTTPHeader{{Name: "X-Auth", Value: "PLANTED-probe"}}}}},
	}
	container.ReadinessProbe.HTTPGet.Port.IntVal = 8081
	spec := corev1.PodSpec{Containers: []corev1.Container{container}}
	controllertest.CreateWithStatus(t, kube, &corev1.Pod{ObjectMeta: meta("gateway-0"), Spec: spec, Status: corev1.PodStatus{
		Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{Name: "gateway", RestartCount: 1}},
	}})
	template := corev1.PodTemplateSpec{ObjectMeta: meta(""), Spec: spec}
	controllertest.Create(t, kube, &appsv1.StatefulSet{ObjectMeta: meta("gateway"), Spec: appsv1.StatefulSetSpec{Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: template}})
	controllertest.Create(t, kube, &corev1.Secret{ObjectMeta: meta("ca"), StringData: map[string]string{"tls.key": key, "password": "PLANTED-in-a-secret"}})
	controllertest.Create(t, kube, &corev1.ConfigMap{ObjectMeta: meta("settings"), Data: map[string]string{"file": "PLANTED-in-a-configmap"}})
	controllertest.Create(t, kube, &mcs.ServiceExport{ObjectMeta: meta("checkout"), Spec: mcs.ServiceExportSpec{ExportedAnnotations: map[string]string{"a": "PLANTED-exported"}}})
	controllertest.Create(t, kube, &corev1.Event{
		ObjectMeta: meta("event"), InvolvedObject: corev1.ObjectReference{Namespace: namespace, Kind: "Pod", Name: "gateway-0"}, Message: "cannot log in with PLANTED-password",
	})
	return namespace
}

func TestBundle(t *testing.T) {
	testneed.Require(t, testneed.Assets())
	server, err := controllertest.Start(controllertest.MCS) // the other kinds cannot be listed
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	ca, err := pki.NewAuthority("planted")
	if err != nil {
		t.Fatal(err)
	}
	key := string(ca.KeyPEM)
	cfg := Config{Namespace: plant(t, server, key), LogLines: 100, Extra: map[string][]byte{"check.json": []byte(`{"message": "password=PLANTED-extra"}`)}}

	// There is no kubelet, so logs and the admin port are the test's.
	logs := handlerTransport(func(w http.ResponseWriter, r *http.Request) {
		if q := r.URL.Query(); q.Get("tailLines") != "100" || q.Has("limitBytes") { // with limitBytes, the kubelet drops the newest lines
			t.Errorf("not the end of the log: %s", r.URL)
		}
		if r.URL.Query().Get("previous") == "true" {
			_, _ = io.WriteString(w, strings.Repeat("0123456789abcde\n", maxLogBytes/4)+"the newest line\n")
			return
		}
		_, rest, _ := strings.Cut(key, "\n")
		_, _ = io.WriteString(w, rest+"level=INFO msg=started\nusing PLANTED-annotated-key\n"+key+`Authorization: Bearer PLANTED.bearer {"token":"PLANTED json"} eyJPLANTEDxxxx.eyJPLANTEDxxxx.PLANTED`+"\n")
	})
	deps := Deps{APIServer: rest.CopyConfig(server.Config), Admin: func(pod, _ string) *adminapi.Client {
		return adminapi.NewClient(pod, url.URL{Path: "/"}, handlerTransport(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/tunnels" {
				http.Error(w, "waiting, token=PLANTED-error", http.StatusServiceUnavailable)
				return
			}
			_, _ = io.WriteString(w, `{"sequence": 18446744073709551615, "token": "PLANTED-route"}`)
		}))
	}}
	deps.APIServer.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return transportFunc(func(r *http.Request) (*http.Response, error) {
			if strings.Contains(r.URL.Path, "/secrets") {
				t.Errorf("asked for %s", r.URL)
			}
			if strings.HasSuffix(r.URL.Path, "/log") {
				return logs.RoundTrip(r)
			}
			return next.RoundTrip(r)
		})
	})
	var archive bytes.Buffer
	summary, err := Write(t.Context(), &archive, cfg, deps)
	if err != nil {
		t.Fatal(err)
	}
	files := unpack(t, &archive)

	t.Run("has no credential", func(t *testing.T) {
		secrets := append(strings.Split(strings.TrimSpace(key), "\n"), planted, base64.StdEncoding.EncodeToString([]byte(key)), base64.StdEncoding.EncodeToString([]byte("PLANTED-in-a-secret")))
		for name, content := range files {
			for _, secret := range secrets {
				if i := strings.Index(content, secret); i >= 0 {
					t.Errorf("%s has %q", name, content[i:min(len(content), i+60)])
				}
			}
			if strings.HasSuffix(name, ".json") && !json.Valid([]byte(content)) {
				t.Errorf("%s is no JSON any more", name)
			}
		}
	})
	t.Run("keeps the rest, and lists what is missing", func(t *testing.T) {
		for name, wants := range map[string][]string{
			"objects/pods.json": {"DB_PASSWORD", "483183820", "--log-level=info", "Passthrough", "example.org/note", "proxy.example.org"}, "objects/statefulsets.json": {"INNOCENT"},
			"objects/configmaps.json": {"settings"}, "objects/serviceexports.json": {"checkout"}, "events/namespace.json": {"cannot log in with [redacted]"},
			"pods/gateway-0/gateway.log": {"msg=started"}, "pods/gateway-0/config.json": {"18446744073709551615"}, "check.json": {"message"},
			"errors.txt":                          {"objects/meshfederations.json: ", "pods/gateway-0/tunnels.json: querying gateway-0: waiting", "gateway.previous.log: its oldest lines"},
			"pods/gateway-0/gateway.previous.log": {"the newest line"},
		} {
			for _, want := range wants {
				if !strings.Contains(files[name], want) {
					t.Errorf("%s lacks %q", name, want)
				}
			}
		}
		if n := len(files["pods/gateway-0/gateway.previous.log"]); n != maxLogBytes || summary.Files != len(files) {
			t.Errorf("a log of %d bytes; %d files, and %d reported", n, len(files), summary.Files)
		}
	})
	t.Run("is a whole archive when the time is up", func(t *testing.T) {
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		var archive bytes.Buffer
		if _, err := Write(ended, &archive, cfg, deps); err != nil {
			t.Fatal(err)
		}
		if files := unpack(t, &archive); files["check.json"] == "" || !strings.Contains(files["errors.txt"], "objects/pods.json: ") {
			t.Errorf("%q", files)
		}
	})
}
