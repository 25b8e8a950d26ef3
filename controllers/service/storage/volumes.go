package storage

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

// dataVolume names a volume that outlives the pod, and that a container can write to while the pod serves. It is "" if there is none.
func dataVolume(pod *corev1.PodSpec) string {
	sidecars := slices.DeleteFunc(slices.Clone(pod.InitContainers), func(c corev1.Container) bool {
		return ptr.Deref(c.RestartPolicy, "") != corev1.ContainerRestartPolicyAlways
	})
	containers := slices.Concat(pod.Containers, sidecars)
	for i := range pod.Volumes {
		v := &pod.Volumes[i]
		writes := func(m corev1.VolumeMount) bool {
			return m.Name == v.Name && !m.ReadOnly && (v.HostPath == nil || !isLogDirectory(m.MountPath))
		}
		if mayKeepData(&v.VolumeSource) && slices.ContainsFunc(containers, func(c corev1.Container) bool {
			return slices.ContainsFunc(c.VolumeMounts, writes) || slices.ContainsFunc(c.VolumeDevices, func(d corev1.VolumeDevice) bool { return d.Name == v.Name })
		}) {
			return v.Name
		}
	}
	return ""
}

// mayKeepData is true for every kind of volume that it does not know.
func mayKeepData(v *corev1.VolumeSource) bool {
	switch {
	case v.EmptyDir != nil, v.Ephemeral != nil, v.ConfigMap != nil, v.Secret != nil, v.Projected != nil, v.DownwardAPI != nil, v.Image != nil:
		return false
	case v.PersistentVolumeClaim != nil:
		return !v.PersistentVolumeClaim.ReadOnly
	case v.NFS != nil:
		return !v.NFS.ReadOnly
	case v.CSI != nil:
		return !ptr.Deref(v.CSI.ReadOnly, false) && !slices.Contains(driversWithoutData, v.CSI.Driver)
	case v.HostPath != nil:
		return !belongsToNode(v.HostPath)
	}
	return true
}

// driversWithoutData are the CSI drivers that bring secrets, certificates, images or an agent's socket into a pod.
var driversWithoutData = []string{
	"secrets-store.csi.k8s.io", "secrets-store-gke.csi.k8s.io", "csi.cert-manager.io", "spiffe.csi.cert-manager.io", "csi.spiffe.io",
	"csi.sharedresource.openshift.io", "k8s.csi.datadoghq.com", "csi.oneagent.dynatrace.com", "image.csi.k8s.io",
}

// nodeDirectories have the node's own files: sockets, devices, settings and programs.
var nodeDirectories = []string{"/run", "/var/run", "/proc", "/sys", "/dev", "/etc", "/lib", "/usr/bin", "/usr/lib", "/usr/share", "/var/lib/kubelet", "/var/lib/docker/containers"}

// belongsToNode says whether a host path is a socket, a log directory or another part of the node, and no place for a service's data.
func belongsToNode(v *corev1.HostPathVolumeSource) bool {
	kind, name := ptr.Deref(v.Type, corev1.HostPathUnset), path.Clean(v.Path)
	if kind == corev1.HostPathBlockDev {
		return false
	}
	return kind == corev1.HostPathSocket || kind == corev1.HostPathCharDev || path.Ext(name) == ".sock" || name == "/tmp" || isLogDirectory(name) ||
		slices.ContainsFunc(nodeDirectories, func(dir string) bool { return strings.HasPrefix(name+"/", dir+"/") })
}

func isLogDirectory(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool { return part == "log" || part == "logs" })
}
