package main

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestUndrainRevokesAnOwnDrainOnlyIfItHasNoObject(t *testing.T) {
	drain := func(origin, name, region string) explain.AuthoredValue {
		return explain.AuthoredValue{Kind: explain.KindDrain, Origin: origin, Name: name, Drain: &explain.DrainTarget{Region: region}}
	}
	now := explain.Authority{Cluster: "a", Values: []explain.AuthoredValue{
		drain("a", "listed", "eu"), drain("a", "kept", "eu"), drain("a", "elsewhere", "us"), drain("b", "listed", "eu"), {Origin: "b", Name: "policy"},
	}}
	var got []string
	for _, v := range withoutObject(now, place{region: "eu"}, []api.Drain{{ObjectMeta: metav1.ObjectMeta{Name: "listed"}}}) {
		got = append(got, v.Origin+"/"+v.Name)
	}
	if want := []string{"a/kept", "b/listed"}; !slices.Equal(got, want) {
		t.Errorf("undrain would revoke %v, want %v", got, want)
	}
}
