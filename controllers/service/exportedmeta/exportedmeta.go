// Package exportedmeta decides which of a ServiceExport's exportedLabels and exportedAnnotations
// may go on a ServiceImport, and puts them there.
//
// The exporting cluster filters in order to tell its user; each importing cluster filters again,
// because one invalid key from a peer would make the whole import unwritable. All functions work
// on the caller's values.
package exportedmeta

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// The limits on the labels of one export, and on its annotations.
const (
	MaxEntries = 32
	MaxBytes   = 8 << 10 // of all keys and values
)

// Labels returns the labels that may be exported, and why each other one may not.
func Labels(all map[string]string) (kept map[string]string, faults []string) {
	return filter("exportedLabels", all, validation.IsValidLabelValue)
}

// Annotations returns the annotations that may be exported, and why each other one may not.
func Annotations(all map[string]string) (kept map[string]string, faults []string) {
	return filter("exportedAnnotations", all, func(string) []string { return nil })
}

func filter(field string, all map[string]string, checkValue func(string) []string) (kept map[string]string, faults []string) {
	size := 0
	for _, key := range slices.Sorted(maps.Keys(all)) {
		value := all[key]
		causes := append(validation.IsQualifiedName(key), checkValue(value)...)
		if reserved(key) {
			causes = append(causes, "Causeway writes this key itself: use another")
		}
		if len(kept) == MaxEntries || size+len(key)+len(value) > MaxBytes {
			causes = append(causes, fmt.Sprintf("at most %d entries of %d bytes in all are exported", MaxEntries, MaxBytes))
		}
		if len(causes) > 0 {
			faults = append(faults, fmt.Sprintf("%s %.80q is left out: %s", field, key, causes[0]))
			continue
		}
		if kept == nil {
			kept = map[string]string{}
		}
		kept[key], size = value, size+len(key)+len(value)
	}
	return kept, faults
}

func reserved(key string) bool {
	return key == api.LabelManagedBy || strings.HasPrefix(key, api.GroupName+"/") || strings.HasPrefix(key, "multicluster.kubernetes.io/")
}

// Apply gives an import the labels and annotations of an export, and removes those of an earlier
// one. What others have put on the import stays.
func Apply(to *metav1.ObjectMeta, labels, annotations map[string]string) {
	const label, annotation = "label:", "annotation:"
	for entry := range strings.SplitSeq(to.Annotations[api.AnnotationExportedKeys], ",") {
		if key, ok := strings.CutPrefix(entry, label); ok && !reserved(key) {
			delete(to.Labels, key)
		} else if key, ok := strings.CutPrefix(entry, annotation); ok && !reserved(key) {
			delete(to.Annotations, key)
		}
	}
	delete(to.Annotations, api.AnnotationExportedKeys)
	labels, _ = Labels(labels)
	annotations, _ = Annotations(annotations)
	var entries []string
	for key, value := range labels {
		metav1.SetMetaDataLabel(to, key, value)
		entries = append(entries, label+key)
	}
	for key, value := range annotations {
		metav1.SetMetaDataAnnotation(to, key, value)
		entries = append(entries, annotation+key)
	}
	if len(entries) > 0 {
		slices.Sort(entries)
		metav1.SetMetaDataAnnotation(to, api.AnnotationExportedKeys, strings.Join(entries, ","))
	}
}
