package kind

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// digImage is an unmodified dig, and app to run it on a schedule.
func digImage(ctx context.Context, bin string) (testImage, error) {
	dig, err := exec.LookPath("dig")
	if err != nil {
		return testImage{}, fmt.Errorf("dig is needed for the image of the DNS client: apt-get install bind9-dnsutils: %w", err)
	}
	libraries, err := sharedLibraries(ctx, dig)
	if err != nil {
		return testImage{}, err
	}
	files := map[string]string{"/usr/bin/dig": dig, "/app": filepath.Join(bin, "e2e-app")}
	for _, file := range libraries {
		files[file] = file
	}
	return testImage{name: "dig", files: files, entrypoint: []string{"/app"}, user: "65532"}, nil
}

// digArgs ask a server once. transport is +notcp or +tcp.
func digArgs(server, transport string) []string {
	return []string{"/usr/bin/dig", "+short", "+time=2", "+tries=1", transport, "@" + server, "region.test", "TXT"}
}

// DigOverTCP asks a server once from the pod of StartDig, and returns the answer.
func (d *Load) DigOverTCP(ctx context.Context, server string) (string, error) {
	args := append([]string{"--namespace", "shop", "exec", "deployment/" + d.name, "--"}, digArgs(server, "+tcp")...)
	out, err := d.lab.Kubectl(ctx, d.cluster, args...)
	return strings.Trim(out, "\"\n"), err
}
