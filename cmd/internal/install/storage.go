package install

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
)

const (
	annotationDefaultClass = "storageclass.kubernetes.io/is-default-class"
	noProvisioner          = "kubernetes.io/no-provisioner"
)

// csiDrivers names the driver that must run for a class with one of Kubernetes' former built-in
// provisioners. EKS has such a class, gp2, and does not install its driver.
var csiDrivers = map[string]string{
	"kubernetes.io/aws-ebs":    "ebs.csi.aws.com",
	"kubernetes.io/gce-pd":     "pd.csi.storage.gke.io",
	"kubernetes.io/azure-disk": "disk.csi.azure.com",
}

// CheckStorage returns an error if the claim of the built-in store could not be bound. An empty
// class is the cluster's default. It cannot tell whether an external provisioner works.
func CheckStorage(ctx context.Context, kube client.Reader, class, size string) error {
	var claim corev1.PersistentVolumeClaim
	if err := kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: builtinstore.Claim}, &claim); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("reading the store's claim: %w", err)
	}
	if claim.Status.Phase == corev1.ClaimBound {
		return nil
	}
	return CheckNewStorage(ctx, kube, class, size)
}

// CheckNewStorage is CheckStorage for a claim that replaces the present one.
func CheckNewStorage(ctx context.Context, kube client.Reader, class, size string) error {
	need, err := resource.ParseQuantity(size)
	if err != nil {
		return fmt.Errorf("the store's size %q: want a quantity such as 4Gi", size)
	}
	var classes storagev1.StorageClassList
	if err := kube.List(ctx, &classes); err != nil {
		return fmt.Errorf("reading the StorageClasses: %w", err)
	}
	chosen := chooseClass(classes.Items, class)
	if chosen != nil {
		class = chosen.Name
	}
	var volumes corev1.PersistentVolumeList
	if err := kube.List(ctx, &volumes); err != nil {
		return fmt.Errorf("reading the PersistentVolumes: %w", err)
	}
	if slices.ContainsFunc(volumes.Items, func(v corev1.PersistentVolume) bool { return fits(v, class, need) }) {
		return nil
	}
	fault, err := provisioning(ctx, kube, chosen, class)
	if err != nil || fault == "" {
		return err
	}
	names := make([]string, len(classes.Items))
	for i := range classes.Items {
		names[i] = classes.Items[i].Name
	}
	return fmt.Errorf("the policy store needs a persistent volume of %s, but %s, and no available PersistentVolume fits: "+
		"create one, or name a class that works with --storage-class (this cluster has [%s])", size, fault, strings.Join(names, ", "))
}

// chooseClass returns the class of that name, or without a name the newest default, as Kubernetes does.
func chooseClass(classes []storagev1.StorageClass, name string) (chosen *storagev1.StorageClass) {
	for i := range classes {
		class := &classes[i]
		isDefault := name == "" && class.Annotations[annotationDefaultClass] == "true"
		if class.Name == name || isDefault && (chosen == nil || chosen.CreationTimestamp.Before(&class.CreationTimestamp)) {
			chosen = class
		}
	}
	return chosen
}

func fits(v corev1.PersistentVolume, class string, need resource.Quantity) bool {
	ref := v.Spec.ClaimRef
	free := ref == nil || ref.UID == "" && ref.Namespace == namespace && ref.Name == builtinstore.Claim
	block := v.Spec.VolumeMode != nil && *v.Spec.VolumeMode == corev1.PersistentVolumeBlock
	return free && !block && v.DeletionTimestamp == nil && v.Spec.StorageClassName == class &&
		v.Spec.Capacity.Storage().Cmp(need) >= 0 && slices.Contains(v.Spec.AccessModes, corev1.ReadWriteOnce)
}

// provisioning says why no volume would be created for a claim; "" if nothing speaks against it.
func provisioning(ctx context.Context, kube client.Reader, class *storagev1.StorageClass, name string) (fault string, err error) {
	switch {
	case class == nil && name == "":
		return "the cluster has no default StorageClass", nil
	case class == nil:
		return "there is no StorageClass " + name, nil
	case class.Provisioner == noProvisioner:
		return "StorageClass " + name + " creates no volumes", nil
	}
	driver, needed := csiDrivers[class.Provisioner]
	if !needed {
		return "", nil
	}
	err = kube.Get(ctx, client.ObjectKey{Name: driver}, &storagev1.CSIDriver{})
	if apierrors.IsNotFound(err) {
		return fmt.Sprintf("StorageClass %s needs the CSI driver %s, which is not installed", name, driver), nil
	}
	if err != nil {
		return "", fmt.Errorf("reading CSIDriver %s: %w", driver, err)
	}
	return "", nil
}
