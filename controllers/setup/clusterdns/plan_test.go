package clusterdns

import (
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

const wantBlock = `clusterset.local:53 {
    # Managed by causewayctl dns.
    errors
    forward . ADDRESS {
        force_tcp
        max_concurrent 1000
    }
}
`

func TestInstallIsIdempotentFollowsTheServiceAndIsUndone(t *testing.T) {
	theirs := "corp.example:53 {\n    forward . 192.0.2.1\n}\n"
	otherPort := strings.NewReplacer(":53", ":8053")
	for name, tc := range map[string]struct {
		before, changed data
		mounts          []string
	}{
		"Corefile": {
			before: data{coreDNSName: {corefileKey: plain}}, mounts: []string{coreDNSName},
			changed: data{coreDNSName: {corefileKey: plain + wantBlock}},
		},
		"Corefile on another port": {
			before: data{coreDNSName: {corefileKey: theirs + otherPort.Replace(plain)}}, mounts: []string{coreDNSName},
			changed: data{coreDNSName: {corefileKey: theirs + otherPort.Replace(plain+wantBlock)}},
		},
		"coredns-custom with other keys, as on AKS": {
			before: data{coreDNSName: {corefileKey: importsCustom}, customName: {"corp.server": theirs}}, mounts: []string{coreDNSName, customName},
			changed: data{customName: {"corp.server": theirs, customKey: wantBlock}},
		},
		"coredns-custom that is empty": {
			before: data{coreDNSName: {corefileKey: importsCustom}, customName: nil}, mounts: []string{coreDNSName, customName},
			changed: data{customName: {customKey: wantBlock}},
		},
		"coredns-custom that does not exist, as on k3s": {
			before: data{coreDNSName: {corefileKey: plain + "import /etc/coredns/custom/*.server\n"}}, mounts: []string{coreDNSName, customName},
			changed: data{customName: {customKey: wantBlock}},
		},
		"kube-dns beside an unused Corefile": {
			before: data{kubeDNSName: nil, coreDNSName: {corefileKey: plain}}, mounts: []string{kubeDNSName},
			changed: data{kubeDNSName: {stubDomainsKey: `{"clusterset.local":["ADDRESS"]}` + "\n"}},
		},
		"kube-dns with other stub domains": {
			before: data{kubeDNSName: {stubDomainsKey: `{"corp.example":["192.0.2.1"]}` + "\n", "upstreamNameservers": `["192.0.2.2"]`}}, mounts: []string{kubeDNSName},
			changed: data{kubeDNSName: {stubDomainsKey: `{"clusterset.local":["ADDRESS"],"corp.example":["192.0.2.1"]}` + "\n", "upstreamNameservers": `["192.0.2.2"]`}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, tc.before, tc.mounts...)
			install := func() {
				t.Helper()
				c.run(PlanInstall)
				want := maps.Clone(tc.before)
				for name, content := range tc.changed {
					want[name] = map[string]string{}
					for key, text := range content {
						want[name][key] = strings.ReplaceAll(text, "ADDRESS", c.address)
					}
				}
				if diff := cmp.Diff(want, c.data()); diff != "" {
					t.Fatal(diff)
				}
				c.expect("forwarding", true, "to "+c.address)
			}
			c.expect("forwarding", false, "does not forward")
			install()
			if again := c.run(PlanInstall); len(again.Changes) > 0 {
				t.Errorf("a second install changes %v", again.Changes)
			}

			c.newService()
			c.expect("forwarding", false, "the Service is at "+c.address+" now")
			install()

			controllertest.Delete(t, kube, c.service())
			c.expect("forwarding", false, "a Service that is gone")
			c.run(PlanRemove)
			if diff := cmp.Diff(tc.before, c.data()); diff != "" {
				t.Errorf("after the removal: %s", diff)
			}
			if again := c.run(PlanRemove); len(again.Changes) > 0 {
				t.Errorf("a second removal changes %v", again.Changes)
			}
		})
	}
}

func TestWhatIsNotUnderstoodOrNotOursIsRefusedAndKept(t *testing.T) {
	const foreign = "clusterset.local:53 {\n    forward . 192.0.2.1\n}\n"
	corefile := func(text string) data { return data{coreDNSName: {corefileKey: text}} }
	inside := func(line string) data { return corefile(strings.Replace(plain, "errors", line, 1)) }
	custom := func(key, text string) data {
		return data{coreDNSName: {corefileKey: importsCustom}, customName: {key: text}}
	}
	stubs := func(text string) data { return data{kubeDNSName: {stubDomainsKey: text}} }
	for name, tc := range map[string]struct {
		before data
		want   string
	}{
		"an unknown DNS":          {nil, "of an unknown kind"},
		"no Corefile":             {data{coreDNSName: {"other": plain}}, "missing or empty"},
		"an open block":           {corefile(strings.TrimSuffix(plain, "}\n")), "line 1: the server block has no closing brace"},
		"another's block":         {corefile(plain + foreign), "not Causeway's"},
		"another's subzone":       {corefile(plain + "svc." + foreign), "not Causeway's"},
		"another's plugin":        {inside("multicluster ClusterSet.Local."), "not Causeway's"},
		"a rewrite":               {inside(`rewrite name regex (.*)\.clusterset\.local {1}.cluster.local`), "not Causeway's"},
		"bind":                    {inside("bind 192.0.2.53"), "with the same bind line"},
		"an unknown import":       {corefile(plain + "import /zones/*\n"), `imports "/zones/*"`},
		"an import not mounted":   {corefile(importsCustom), `imports "custom/*.server"`},
		"zones by environment":    {corefile(plain + "{$ZONE} {\n    errors\n}\n"), "depend on the environment"},
		"no cluster zone":         {corefile(".:53 {\n    errors\n}\n"), "on 0 ports"},
		"two ports":               {corefile(plain + strings.Replace(plain, ":53", ":5353", 1)), "on 2 ports"},
		"another's custom block":  {custom("lighthouse.server", foreign), "key lighthouse.server has a rule"},
		"a custom file, no brace": {custom("a.server", "corp.example\nforward . 192.0.2.1\n"), "key a.server is not understood"},
		"stub domains, no JSON":   {stubs("corp.example: 192.0.2.1"), "correct it to the form"},
		"another's stub domain":   {stubs(`{"clusterset.local": ["192.0.2.1"]}`), "not Causeway's"},
	} {
		t.Run(name, func(t *testing.T) {
			var mounts []string
			for name := range tc.before {
				mounts = append(mounts, name)
			}
			c := newCluster(t, tc.before, mounts...)
			if plan, err := PlanInstall(t.Context(), kube, c.namespace); err == nil || !strings.Contains(err.Error(), tc.want) || len(plan.Changes) > 0 {
				t.Errorf("got %v and %v, want %q", plan.Changes, err, tc.want)
			}
			c.expect("forwarding", false, "")
			if plan := c.run(PlanRemove); len(plan.Changes) > 0 {
				t.Errorf("a removal changes %v", plan.Changes)
			}
		})
	}
}

func TestRefusalsThatDependOnTheCluster(t *testing.T) {
	for want, arrange := range map[string]func(*cluster){
		"dns.enabled=true": func(c *cluster) { controllertest.Delete(c, kube, c.service()) },
		"both CoreDNS":     func(c *cluster) { c.deploy("old", 1, kubeDNSName) },
		"the cluster undoes every edit": func(c *cluster) {
			c.update(coreDNSName, func(cm *corev1.ConfigMap) {
				metav1.SetMetaDataLabel(&cm.ObjectMeta, "addonmanager.kubernetes.io/mode", "Reconcile")
			})
		},
	} {
		t.Run(want, func(t *testing.T) {
			c := newCluster(t, data{coreDNSName: {corefileKey: plain}}, coreDNSName)
			c.deploy("scaled-down", 0, kubeDNSName)
			if _, err := PlanInstall(t.Context(), kube, c.namespace); err != nil {
				t.Fatal(err)
			}
			arrange(c)
			if _, err := PlanInstall(t.Context(), kube, c.namespace); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestABlockWrittenByHandForOurServiceIsKeptAndRemoved(t *testing.T) {
	bound := strings.Replace(plain, "errors", "bind 192.0.2.53", 1)
	c := newCluster(t, data{coreDNSName: {corefileKey: bound}}, coreDNSName)
	c.update(coreDNSName, func(cm *corev1.ConfigMap) {
		cm.Data[corefileKey] = "clusterset.local.:53 {\n  bind 192.0.2.53\n  forward . " + c.address + ":53\n}\n" + bound
	})
	if plan := c.run(PlanInstall); len(plan.Changes) > 0 {
		t.Errorf("install changes %v", plan.Changes)
	}
	c.expect("forwarding", true, c.address)
	c.run(PlanRemove)
	if got := c.data()[coreDNSName][corefileKey]; got != bound {
		t.Errorf("after the removal:\n%s", got)
	}
}

func TestAConcurrentEditIsNotOverwritten(t *testing.T) {
	c := newCluster(t, data{coreDNSName: {corefileKey: plain}}, coreDNSName)
	plan, err := PlanInstall(t.Context(), kube, c.namespace)
	if err != nil {
		t.Fatal(err)
	}
	const edited = plain + "# theirs\n"
	c.update(coreDNSName, func(cm *corev1.ConfigMap) { cm.Data[corefileKey] = edited })
	if err := plan.Changes[0].Apply(t.Context(), kube); err == nil || !strings.Contains(err.Error(), "run the command again") {
		t.Errorf("got %v", err)
	}
	if got := c.data()[coreDNSName][corefileKey]; got != edited {
		t.Errorf("the Corefile is now:\n%s", got)
	}
}

func TestRemovalFromABrokenCorefileIsRefused(t *testing.T) {
	c := newCluster(t, data{coreDNSName: {corefileKey: plain}}, coreDNSName)
	c.run(PlanInstall)
	c.update(coreDNSName, func(cm *corev1.ConfigMap) { cm.Data[corefileKey] += "half {\n" })
	if _, err := PlanRemove(t.Context(), kube, c.namespace); err == nil || !strings.Contains(err.Error(), "no closing brace") {
		t.Errorf("got %v", err)
	}
}

func TestWithoutTheReloadPluginARestartIsAskedFor(t *testing.T) {
	c := newCluster(t, data{coreDNSName: {corefileKey: strings.Replace(plain, "    reload\n", "", 1)}}, coreDNSName)
	if notes := c.run(PlanInstall).Notes; len(notes) != 1 || !strings.Contains(notes[0], "only after `kubectl --namespace kube-system rollout restart deployment/dns`") {
		t.Errorf("notes: %q", notes)
	}
}
