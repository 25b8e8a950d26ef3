package clusterdns

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// kubeProxyTime is what kube-proxy is given to follow a change of an EndpointSlice.
const kubeProxyTime = 5 * time.Second

var lameduck = regexp.MustCompile(`(?m)^[^#\n]*\blameduck\s+([0-9a-z.]+)`)

// CheckShutdown says whether the cluster's CoreDNS turns unready before it exits. Only then does kube-proxy move
// its UDP flows in time. The finding has an Err for any other DNS.
func CheckShutdown(ctx context.Context, kube client.Reader) Finding {
	dns, err := detect(ctx, kube)
	if err != nil {
		return unknown(shutdownName, err)
	}
	core, ok := dns.(coreDNS)
	if !ok {
		return unknown(shutdownName, errors.New("the cluster's DNS is not CoreDNS"))
	}
	cm, err := configMap(ctx, kube, coreDNSName)
	if err != nil {
		return unknown(shutdownName, err)
	}
	return shutdownFinding(core.deployment.Name, core.deployment.Spec.Template.Spec.Containers, cm.Data[corefileKey])
}

const shutdownName = "shutdown"

func shutdownFinding(deployment string, containers []corev1.Container, corefile string) Finding {
	var stays, unready time.Duration
	if match := lameduck.FindStringSubmatch(corefile); match != nil {
		stays, _ = time.ParseDuration(match[1]) // CoreDNS does not start with another value
	}
	for _, c := range containers {
		if p := c.ReadinessProbe; p != nil {
			unready = max(unready, time.Duration(cmp.Or(p.PeriodSeconds, 10))*time.Duration(cmp.Or(p.FailureThreshold, 3))*time.Second)
		}
	}
	if stays >= unready+kubeProxyTime {
		return passed(shutdownName, "CoreDNS answers for %s after it is told to stop, and is unready within %s", stays, unready)
	}
	return failed(shutdownName, "CoreDNS exits %s after it is told to stop, and may count as ready for %s, so a node drain can lose DNS queries", stays, unready).
		remedy("set `lameduck 25s` under `health` in the ConfigMap kube-system/coredns, and readinessProbe.periodSeconds: 2 in the Deployment kube-system/%s", deployment)
}
