package main

import (
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/cmd/internal/servicebind"
)

func TestBypassRefusesBadInputBeforeItReadsTheKubeconfig(t *testing.T) {
	for args, want := range map[string]string{
		"--namespace=":          "names no namespace",
		"--timeout 0s":          "positive",
		"shop/a/b":              "names no Service",
		"shop/web -n other":     "give the namespace once",
		"--undo --ignore route": "none of the others",
	} {
		cmd := command(&strings.Builder{})
		cmd.SetArgs(append([]string{"bypass", "--yes", "--kubeconfig", t.TempDir() + "/none"}, strings.Fields(args)...))
		if err := cmd.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

func TestAPreviewOfABypassSaysThatNothingWasChanged(t *testing.T) {
	var out strings.Builder
	err := bypassFlags{}.print(&out, client.ObjectKey{}, []servicebind.Outcome{{Service: client.ObjectKey{Namespace: "shop", Name: "db"}, Result: servicebind.Skipped, Detail: "why"}})
	if want := "SERVICE  RESULT   DETAIL\nshop/db  skipped  why\n\n0 planned, 1 skipped. Nothing was changed: add --yes.\n"; err != nil || out.String() != want {
		t.Errorf("got %q, %v", &out, err)
	}
}
