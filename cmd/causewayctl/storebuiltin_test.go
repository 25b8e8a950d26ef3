package main

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/federation"
)

// forwardTo answers a port-forward as a kubelet that speaks only SPDY does.
func forwardTo(w http.ResponseWriter, r *http.Request, address string) {
	if _, err := httpstream.Handshake(r, w, []string{portforward.PortForwardProtocolV1Name}); err != nil {
		return
	}
	session := spdy.NewResponseUpgrader().UpgradeResponse(w, r, func(stream httpstream.Stream, replied <-chan struct{}) error {
		go func() {
			<-replied
			defer func() { _ = stream.Close() }()
			if stream.Headers().Get(corev1.StreamType) != corev1.StreamTypeData || stream.Headers().Get(corev1.PortHeader) != "2379" {
				return
			}
			if c, err := net.Dial("tcp", address); err == nil {
				go func() { _, _ = io.Copy(c, stream); _ = c.Close() }()
				_, _ = io.Copy(stream, c)
			}
		}()
		return nil
	})
	if session != nil {
		<-session.CloseChan()
	}
}

// founderOf returns the kubeconfig of a cluster in a role, whose store's pod is at address.
func founderOf(t *testing.T, role builtinstore.Role, certs, address string) string {
	t.Helper()
	root := map[string][]byte{}
	for key, file := range map[string]string{"ca.crt": "store-ca.crt", "tls.crt": "store-root.crt", "tls.key": "store-root.key"} {
		var err error
		if root[key], err = os.ReadFile(filepath.Join(certs, file)); err != nil { //nolint:gosec // the test's own
			t.Fatal(err)
		}
	}
	objects := map[string]any{
		"api":  metav1.APIVersions{Versions: []string{"v1"}},
		"apis": metav1.APIGroupList{},
		"v1": metav1.APIResourceList{GroupVersion: "v1", APIResources: []metav1.APIResource{
			{Name: "configmaps", Kind: "ConfigMap", Namespaced: true}, {Name: "secrets", Kind: "Secret", Namespaced: true},
		}},
		builtinstore.Name:            corev1.ConfigMap{Data: map[string]string{"ROLE": string(role), "ENDPOINT": "https://causeway-store.causeway-system.svc:2379"}},
		builtinstore.ConfigMapStatus: corev1.ConfigMap{Data: map[string]string{"status.json": `{"serverName": "` + federation.StoreServerName("prod") + `"}`}},
		builtinstore.SecretRoot:      corev1.Secret{Data: root},
	}
	return booth(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/pods/"+builtinstore.Pod+"/portforward") {
			forwardTo(w, r, address)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(objects[path.Base(r.URL.Path)])
	})
}

func TestStoreCommandsReachTheBuiltInStoreByContext(t *testing.T) {
	certs := t.TempDir()
	if _, err := ctl(t, "store", "init", "--certs", certs, "--store-host", federation.StoreServerName("prod")); err != nil {
		t.Fatal(err)
	}
	address := strings.TrimPrefix(serveStore(t, certs), "https://")
	founder, joiner := founderOf(t, builtinstore.Founder, certs, address), founderOf(t, builtinstore.Joiner, certs, address)
	for _, c := range []struct {
		kubeconfig, command, says string
		fails                     bool
	}{
		{founder, "status", "causewayctl store grow", false},
		{founder, "backup " + filepath.Join(t.TempDir(), "store.db"), "wrote and read back", false},
		{founder, "remove-member causeway-store", "only member", true},
		{founder, "remove-member typo", `no member "typo"`, true},
		{founder, "add-cluster eu-west --federation prod", "when it joins with a token", true},
		{founder, "add-member eu-west", "causewayctl store grow", true},
		{joiner, "status", "give the context of an author, such as the one in which `causewayctl init` was run", true},
	} {
		text, err := ctl(t, append([]string{"store", "--kubeconfig", c.kubeconfig, "--context", "c"}, strings.Fields(c.command)...)...)
		if err != nil {
			text += err.Error()
		}
		if (err != nil) != c.fails || !strings.Contains(text, c.says) {
			t.Errorf("store %s: %v, want %q in:\n%s", c.command, err, c.says, text)
		}
	}
}
