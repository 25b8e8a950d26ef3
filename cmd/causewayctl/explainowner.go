package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/adminapi"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// explainRecorded is explain for a user who may not ask the operator. It shows what that has written on the ServiceImport.
func explainRecorded(ctx context.Context, f *flags, kubeContext, service string) error {
	text, port, _ := strings.Cut(service, ":")
	name, err := federation.ParseServiceName(text)
	if err != nil {
		return fmt.Errorf("service %q: want namespace/name or namespace/name:port, with /UDP after a UDP port", service)
	}
	inCluster := *f
	inCluster.context = kubeContext
	kube, err := inCluster.kube()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, adminapi.QueryTimeout)
	defer cancel()
	var imported mcs.ServiceImport
	switch err := kube.Get(ctx, client.ObjectKey{Namespace: name.Namespace, Name: name.Name}, &imported); {
	case apierrors.IsNotFound(err):
		state, err := serviceimport.State(ctx, kube, nil, name)
		return cmp.Or(err, noRoute(state, name.String()))
	case err != nil:
		return fmt.Errorf("reading the ServiceImport: %w", err)
	}
	answer := recorded(&imported, port)
	if len(answer) == 0 {
		return fmt.Errorf("service %s is imported in this cluster, but not its port %q", name, port)
	}
	return f.print(answer, func(w io.Writer) { recordedText(w, &imported, answer[0], time.Now()) })
}

// recorded returns the ports of an import, or the one that is named, each with the conditions of the whole import.
func recorded(i *mcs.ServiceImport, port string) (out []explain.Service) {
	route, diagnosis := &explain.RecordedRoute{Text: "no route is recorded"}, new(serviceimport.Recorded(i))
	if c := meta.FindStatusCondition(i.Status.Conditions, api.ConditionRouted); c != nil {
		route.Text, route.Since = c.Message, c.LastTransitionTime.UTC()
	}
	for _, p := range i.Spec.Ports {
		one := federation.ExportedPort{Port: uint16(p.Port), Protocol: federation.Protocol(p.Protocol)}.Of(federation.ServiceName{Namespace: i.Namespace, Name: i.Name}) //nolint:gosec // the schema bounds it
		if port == "" || port == one.PortText() {
			out = append(out, explain.Service{Service: one.Service.String(), Port: one.Port, Protocol: one.Protocol, Candidates: []explain.Candidate{}, Diagnosis: diagnosis, Recorded: route})
		}
	}
	return out
}

func recordedText(w io.Writer, i *mcs.ServiceImport, s explain.Service, now time.Time) {
	say(w, "%s%s", printable(s.Diagnosis.Finding), explain.Written(s.Diagnosis.At, now))
	say(w, "Route: %s%s", printable(s.Recorded.Text), explain.Written(s.Recorded.Since, now))
	say(w, "\nThis is from the ServiceImport %s/%s, which changes only with the cause, its share or the route.", i.Namespace, i.Name)
	say(w, "Current figures and each rule need the rights in %s.", rightsPage)
}

// printable keeps an object's text from steering the terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}
