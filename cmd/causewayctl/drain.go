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
	"github.com/causeway-mesh/causeway/federation"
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
	except  federation.ServiceSet
	// ramp, returnRamp and closeAfter are 0 if they are not given.
	ramp, returnRamp, closeAfter time.Duration
	wait                         bool
	timeout                      time.Duration
}

func drainCommand(f *flags) *cobra.Command {
	var o drainOptions
	var namespace string
	var except []string
	cmd := &cobra.Command{
		Use:   "drain region|cluster|zone|service NAME",
		Short: "Move traffic away from a region, a cluster or a zone",
		Long: `Move traffic away from a region or a cluster, for all services or for one. Set --context
to an author (a cluster that may change the federation). The drain applies across the
federation. End it with "causewayctl undrain", or limit it with --for. The drained
location still gets calls as a last resort. A drain of a zone moves new connections away
from its gateways and pods at once, and does not accept --wait, --ramp, --return-ramp or
--close-after.

The command first prints what will move. Causeway then runs a preflight check, which
takes up to 5 s for every 96 TCP service ports, in the clusters that would receive
the calls. The command refuses to move calls to a cluster that fails. Causeway skips the
check and that refusal for a service port that is already failing in the drained
location, and for all ports if at least half of those that move are failing there. The
command also refuses a drain that would leave a service without eligible endpoints, and a
drain of a zone that would leave a cluster without gateways. Use --force to skip these
checks or, for a region or a cluster, --except to leave such a service where it is.

The command creates a Drain object, which records your user name and the reason. If this
cluster has an active Drain with the same target and options that lasts about as long or
longer, the command reuses it. With --wait, the command returns once gateways route
nothing to the drained location and have no call or connection left there. Calls that
pass through no gateway are not counted. The command stops waiting and exits with 1 if
the moved calls get worse answers than before, or if only pods of headless services are
left there, which no drain moves.`,
		Example: `  causewayctl drain region us-east --for 2h --reason "network maintenance"
  causewayctl drain region us-east --except shop/orders-db --close-after 30s --wait
  causewayctl drain cluster us-east-2 --preview
  causewayctl drain zone us-east-1a
  causewayctl drain service shop/checkout --region us-east`,
		Args: placeArgs,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if o.except, err = f.serviceSet(except, namespace); err != nil {
				return err
			}
			if err := cmp.Or(f.readPlace(&o.place, args, namespace), o.validate()); err != nil {
				return err
			}
			if o.hold != 0 && (o.hold < time.Minute || o.hold > 720*time.Hour) {
				return fmt.Errorf("--for %s: want 1m to 720h, or omit it to drain until undrain", o.hold)
			}
			return runDrain(cmd.Context(), f, o)
		},
	}
	o.flags(cmd)
	namespaceFlag(cmd, &namespace)
	cmd.Flags().StringSliceVar(&except, "except", nil, "for a region or a cluster: services that are not drained, at most 64; one still moves if its policy keeps it near a drained service; may be repeated")
	cmd.Flags().DurationVar(&o.ramp, "ramp", 0, "how long traffic takes to leave, 1s to 1h (default: each policy's spill.ramp)")
	cmd.Flags().DurationVar(&o.returnRamp, "return-ramp", 0, "how long traffic takes to return, 1s to 1h (default: each policy's spill.ramp)")
	cmd.Flags().DurationVar(&o.closeAfter, "close-after", 0, "how long open connections may stay, 1s to 24h; gateways then close each at an idle moment, or at the latest after 2.5 times as long; a policy's connectionDrain wins if it is shorter or Never (default: each policy's connectionDrain, or else the gateways' --connection-drain)")
	cmd.Flags().BoolVar(&o.wait, "wait", false, "show the progress, and return when no traffic is left")
	cmd.Flags().DurationVar(&o.timeout, "timeout", 30*time.Minute, "time limit for --wait; the drain stays in force after it")
	cmd.Flags().DurationVar(&o.hold, "for", 0, "how long the drain lasts, 1m to 720h (default: until undrain)")
	cmd.Flags().StringVar(&o.reason, "reason", "", "reason to record in the Drain object")
	cmd.Flags().BoolVar(&o.force, "force", false, "skip the preflight check, and drain even if a service is left without a cluster that works, or the preview fails")
	cmd.Flags().BoolVar(&o.preview, "preview", false, "only show what would move; exits with 2 if anything would")
	return cmd
}

func (o *drainOptions) validate() error {
	outside := func(d, most time.Duration) bool { return d != 0 && (d < time.Second || d > most) }
	switch {
	case outside(o.ramp, time.Hour) || outside(o.returnRamp, time.Hour):
		return errors.New("--ramp and --return-ramp want 1s to 1h")
	case outside(o.closeAfter, 24*time.Hour):
		return errors.New("--close-after wants 1s to 24h")
	case o.timeout <= 0:
		return fmt.Errorf("--timeout %s: want more than 0", o.timeout)
	case o.zone != "" && (o.wait || o.ramp+o.returnRamp+o.closeAfter > 0):
		return errors.New("a zone is taken out of use at once, and its traffic is not counted: leave out --wait, --ramp, --return-ramp and --close-after")
	case o.except != "" && o.zone+o.service != "":
		return errors.New("--except applies only to a region or a cluster")
	}
	return nil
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

func runDrain(ctx context.Context, f *flags, o drainOptions) error {
	answer, err := foresee(ctx, f, o)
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
	case answer.DrainsActive+answer.HeldHomes != "" && !o.force:
		return fmt.Errorf("nothing was drained: %s, or use --except or --force to drain the other services", cmp.Or(answer.DrainsActive, answer.HeldHomes))
	case answer.FailingHomes != "" && !o.force:
		return fmt.Errorf("nothing was drained: %s, and would have no eligible endpoints; repair those pods, or use --force to drain anyway", answer.FailingHomes)
	case answer.CutOffHomes != "" && !o.force:
		return fmt.Errorf("nothing was drained: %s, or use --force to drain anyway", answer.CutOffHomes)
	case len(answer.Homeless) > 0 && !o.force:
		return fmt.Errorf("nothing was drained: it would leave %s without eligible endpoints; name them in --except, or use --force to drain anyway", strings.Join(answer.Homeless, ", "))
	}
	kube, err := f.kube()
	if err != nil {
		return err
	}
	d, err := o.create(ctx, kube)
	if err != nil {
		return err
	}
	if err := follow(ctx, f, kube, d); err != nil || !o.wait {
		return err
	}
	return awaitEmpty(ctx, f, kube, d, o.timeout)
}

// foresee asks what a drain would move.
func foresee(ctx context.Context, f *flags, o drainOptions) (explain.Plan, error) {
	op, err := f.leader(ctx, f.context)
	if err != nil {
		return explain.Plan{}, err
	}
	request := explain.PlanRequest{Delete: []string{}, Drain: []explain.PlanDrain{{Region: o.region, Cluster: o.cluster, Zone: o.zone, Service: o.service, Except: o.except}}}
	return op.Plan(ctx, request)
}

// create asks for the drain in the name that the API server knows the caller by.
func (o drainOptions) create(ctx context.Context, kube client.Client) (*api.Drain, error) {
	user, err := userName(ctx, kube)
	if err != nil {
		return nil, err
	}
	d := &api.Drain{ObjectMeta: metav1.ObjectMeta{GenerateName: o.prefix()}, Spec: api.DrainSpec{
		Region: api.RegionName(o.region), Cluster: api.ClusterName(o.cluster), By: user, Why: o.reason, Force: o.force,
		For: given(o.hold), Ramp: given(o.ramp), ReturnRamp: given(o.returnRamp), CloseAfter: given(o.closeAfter),
	}}
	if o.zone != "" {
		d.Spec.Cluster, d.Spec.Zone = "", &api.DrainedZone{Name: o.zone, Cluster: api.ClusterName(o.cluster)}
	}
	if namespace, name, ok := strings.Cut(o.service, "/"); ok {
		d.Spec.Service = &api.DrainedService{Namespace: namespace, Name: name}
	}
	var except []api.DrainedService
	for _, service := range o.except.Names() {
		namespace, name, _ := strings.Cut(service, "/")
		except, d.Spec.Except = append(except, api.DrainedService{Namespace: namespace, Name: name}), &except
	}
	if active := equalDrain(ctx, kube, d.Spec); active != nil {
		return active, nil
	}
	// An older CRD would drop the exceptions, and drain those services too.
	if err := kube.Create(ctx, d, client.FieldValidation(metav1.FieldValidationStrict)); err != nil {
		return nil, fmt.Errorf("creating the Drain: %w", err)
	}
	return d, nil
}

func given(d time.Duration) *metav1.Duration {
	if d == 0 {
		return nil
	}
	return &metav1.Duration{Duration: d}
}

func userName(ctx context.Context, kube client.Client) (string, error) {
	var self authenticationv1.SelfSubjectReview
	if err := kube.Create(ctx, &self); err != nil {
		return "", fmt.Errorf("looking up your user name: %w", err)
	}
	return self.Status.UserInfo.Username, nil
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
func follow(ctx context.Context, f *flags, kube client.Client, d *api.Drain) error {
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
	case is.Reason == api.ReasonDestinationFails: // the preview cannot tell these, and leaves no object for the others
		asFlags := strings.NewReplacer("create it again", "drain again", "spec.except", "--except", "spec.force", "--force")
		return errors.Join(errors.New(asFlags.Replace(is.Message)), kube.Delete(ctx, d))
	case is.Status != metav1.ConditionTrue:
		return fmt.Errorf("drain %s: %s: %s", d.Name, is.Reason, is.Message)
	case f.output == "table":
		say(f.out, "\ndrain/%s is active: %s", d.Name, is.Message)
	}
	if safe := meta.FindStatusCondition(d.Status.Conditions, api.ConditionSafe); safe != nil && safe.Status != metav1.ConditionTrue && !d.Spec.Force {
		warn("%s", safe.Message)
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
