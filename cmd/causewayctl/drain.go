package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// applyTimeout is how long a command waits for the operator to act on a change.
const applyTimeout = 30 * time.Second

// place is what is drained, as the command line says it.
type place struct{ region, cluster, zone, service string }

// drainOptions is what a call of drain is about.
type drainOptions struct {
	place
	hold    time.Duration
	reason  string
	force   bool
	preview bool
}

func drainCommand(f *flags) *cobra.Command {
	var o drainOptions
	cmd := &cobra.Command{
		Use:   "drain region|cluster|zone|service NAME",
		Short: "Move traffic away from a region, a cluster or a zone",
		Long: `Move traffic away from a region or a cluster, for all services or for one. All clusters
of the federation follow the drain until you run "causewayctl undrain", or until the
time given with --for has passed. A drain of a zone takes its gateways and pods out of use.

The command first prints what will move. It refuses a drain that would leave a service
without eligible endpoints, or a cluster without gateways, unless you give --force.
It creates a Drain object, which records your user name and the reason.`,
		Example: `  causewayctl drain region us-east --for 2h --reason "network maintenance"
  causewayctl drain cluster us-east-2 --preview
  causewayctl drain zone us-east-1a
  causewayctl drain service shop/checkout --region us-east`,
		Args: placeArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.read(args); err != nil {
				return err
			}
			if o.hold != 0 && (o.hold < time.Minute || o.hold > 720*time.Hour) {
				return fmt.Errorf("--for %s: want 1m to 720h, or omit it to drain until undrain", o.hold)
			}
			return f.drain(cmd.Context(), o)
		},
	}
	o.flags(cmd)
	cmd.Flags().DurationVar(&o.hold, "for", 0, "how long the drain lasts, 1m to 720h (default: until undrain)")
	cmd.Flags().StringVar(&o.reason, "reason", "", "reason to record in the Drain object")
	cmd.Flags().BoolVar(&o.force, "force", false, "drain even if a service is left without eligible endpoints, or the preview fails")
	cmd.Flags().BoolVar(&o.preview, "preview", false, "only show what would move; exits with 2 if anything would")
	return cmd
}

func (p *place) flags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&p.region, "region", "", "for a service: the region in which it is drained")
	cmd.Flags().StringVar(&p.cluster, "cluster", "", "for a service or a zone: the cluster in which it is drained")
}

// read takes "region|cluster|zone|service NAME".
func (p *place) read(args []string) error {
	what, name := args[0], args[1]
	if what == "zone" && p.region != "" {
		return errors.New("--region does not apply to a zone: give --cluster, or neither")
	}
	if what != "service" && what != "zone" && p.region+p.cluster != "" {
		return fmt.Errorf("--region and --cluster apply only to a service, not to %s %s", what, name)
	}
	switch what {
	case "region":
		p.region = name
	case "cluster":
		p.cluster = name
	case "zone":
		if p.zone = name; name == "" {
			return errors.New("the zone's name is empty")
		}
	case "service":
		p.service = name
		if (p.region == "") == (p.cluster == "") {
			return errors.New("a service needs exactly one of --region and --cluster")
		}
	default:
		return fmt.Errorf("%q: want region, cluster, zone or service", what)
	}
	_, err := explain.PlanDrain{Region: p.region, Cluster: p.cluster, Zone: p.zone, Service: p.service}.Drain()
	return err
}

func (f *flags) drain(ctx context.Context, o drainOptions) error {
	answer, err := f.foresee(ctx, o)
	if err == nil {
		text := intentText
		if o.preview {
			text = planText
		}
		err = f.print(answer, func(w io.Writer) { text(w, answer) })
	}
	if err != nil && (o.preview || !o.force) {
		return err
	}
	if err != nil { // in the middle of an incident, say
		warn("the preview failed; draining anyway because of --force: %v", err)
	}
	obstacle := slices.IndexFunc(answer.Zones, func(z explain.PlanZone) bool { return z.Obstacle != "" })
	switch {
	case o.preview:
		return verdict(answer)
	case obstacle >= 0 && !o.force:
		return fmt.Errorf("nothing was drained: %s; use --force to drain anyway", answer.Zones[obstacle].Obstacle)
	case answer.DrainsActive != "" && !o.force:
		return fmt.Errorf("nothing was drained: %s, or use --force to drain the other services", answer.DrainsActive)
	case answer.FailingHomes != "" && !o.force:
		return fmt.Errorf("nothing was drained: %s, and would have no eligible endpoints; repair those pods, or use --force to drain anyway", answer.FailingHomes)
	case len(answer.Homeless) > 0 && !o.force:
		return fmt.Errorf("nothing was drained: it would leave %s without eligible endpoints; use --force to drain anyway", strings.Join(answer.Homeless, ", "))
	}
	kube, err := f.kube()
	if err != nil {
		return err
	}
	d, err := o.create(ctx, kube)
	if err != nil {
		return err
	}
	return f.follow(ctx, kube, d)
}

// foresee asks what a drain would move.
func (f *flags) foresee(ctx context.Context, o drainOptions) (explain.Plan, error) {
	op, err := f.leader(ctx, f.context)
	if err != nil {
		return explain.Plan{}, err
	}
	request := explain.PlanRequest{Delete: []string{}, Drain: []explain.PlanDrain{{Region: o.region, Cluster: o.cluster, Zone: o.zone, Service: o.service}}}
	return op.Plan(ctx, request)
}

// kube is a client that knows our kinds.
func (f *flags) kube() (client.Client, error) {
	config, err := f.rest(f.context)
	if err != nil {
		return nil, err
	}
	c, err := client.New(config, client.Options{Scheme: controllers.Scheme()})
	if err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	return c, nil
}

// create asks for the drain in the name that the API server knows the caller by.
func (o drainOptions) create(ctx context.Context, kube client.Client) (*api.Drain, error) {
	var self authenticationv1.SelfSubjectReview
	if err := kube.Create(ctx, &self); err != nil {
		return nil, fmt.Errorf("looking up your user name: %w", err)
	}
	d := &api.Drain{ObjectMeta: metav1.ObjectMeta{GenerateName: o.prefix()}, Spec: api.DrainSpec{
		Region: api.RegionName(o.region), Cluster: api.ClusterName(o.cluster), By: self.Status.UserInfo.Username, Why: o.reason, Force: o.force,
	}}
	if o.zone != "" {
		d.Spec.Cluster, d.Spec.Zone = "", &api.DrainedZone{Name: o.zone, Cluster: api.ClusterName(o.cluster)}
	}
	if namespace, name, ok := strings.Cut(o.service, "/"); ok {
		d.Spec.Service = &api.DrainedService{Namespace: namespace, Name: name}
	}
	if o.hold != 0 {
		d.Spec.For = &metav1.Duration{Duration: o.hold}
	}
	if err := kube.Create(ctx, d); err != nil {
		return nil, fmt.Errorf("creating the Drain: %w", err)
	}
	return d, nil
}

// prefix begins the object's name, for people; the rest is the API server's.
func (p place) prefix() string {
	name := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '-'
	}, strings.ToLower(cmp.Or(p.zone, p.region+p.cluster)))
	return strings.Trim(name, "-") + "-"
}

// follow waits until the operator has said what became of a drain.
func (f *flags) follow(ctx context.Context, kube client.Client, d *api.Drain) error {
	var is *metav1.Condition
	err := wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, applyTimeout, true, func(ctx context.Context) (bool, error) {
		if err := kube.Get(ctx, client.ObjectKeyFromObject(d), d); err != nil {
			return false, err
		}
		is = meta.FindStatusCondition(d.Status.Conditions, api.ConditionActive)
		return is != nil && is.Status != metav1.ConditionUnknown, nil
	})
	switch {
	case err != nil:
		return fmt.Errorf("drain %s was created, but no operator has processed it yet (watch it with kubectl get drain %s): %w", d.Name, d.Name, err)
	case is.Status != metav1.ConditionTrue:
		return fmt.Errorf("drain %s: %s: %s", d.Name, is.Reason, is.Message)
	case f.output == "table":
		say(f.out, "\ndrain/%s is active: %s", d.Name, is.Message)
	}
	return nil
}

// placeArgs wants a kind of place and its name.
func placeArgs(cmd *cobra.Command, args []string) error {
	if len(args) != 1 {
		return cobra.ExactArgs(2)(cmd, args)
	}
	switch args[0] {
	case "region", "cluster", "zone", "service":
		return fmt.Errorf("the name is missing: write `%s %s NAME`", cmd.CommandPath(), args[0])
	}
	return fmt.Errorf("say what %[2]s is: write `%[1]s region %[2]s`, or cluster, zone or service in place of region", cmd.CommandPath(), args[0])
}
