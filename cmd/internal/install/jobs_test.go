//go:build upgrades

package install_test

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// jobRunner takes the place of the Job controller and the kubelet. It runs each Job's program, of the release that its
// image names, with a token of the Job's ServiceAccount.
type jobRunner struct {
	kube client.Client
	dir  string

	mu sync.Mutex
	// printed has the output of each Job of this build, by name, from its last run.
	printed map[string]string
}

// runJobs runs the Jobs that appear until the test ends.
func (c *cluster) runJobs() *jobRunner {
	r := &jobRunner{kube: c.kube, dir: c.TempDir(), printed: map[string]string{}}
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(50 * time.Millisecond); c.Context().Err() == nil; <-tick {
			if err := r.runNew(c.Context()); err != nil && c.Context().Err() == nil {
				c.Error(err)
			}
		}
	})
	c.Cleanup(running.Wait)
	return r
}

func (r *jobRunner) output(job string) (text string, ran bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	text, ran = r.printed[job]
	return text, ran
}

func (r *jobRunner) runNew(ctx context.Context) error {
	var jobs batchv1.JobList
	if err := r.kube.List(ctx, &jobs); err != nil {
		return err
	}
	for i := range jobs.Items {
		if job := &jobs.Items[i]; job.Status.StartTime == nil {
			if err := r.run(ctx, job); err != nil {
				return fmt.Errorf("the Job %s: %w", job.Name, err)
			}
		}
	}
	return nil
}

func (r *jobRunner) run(ctx context.Context, job *batchv1.Job) error {
	pod, kubeconfig := job.Spec.Template.Spec, filepath.Join(r.dir, "kubeconfig")
	account, token := &corev1.ServiceAccount{Namespace: job.Namespace, Name: pod.ServiceAccountName}, &authenticationv1.TokenRequest{}
	if err := r.kube.SubResource("token").Create(ctx, account, token); err != nil {
		return err
	}
	config := server.Kubeconfig("job")
	config.AuthInfos["job"].Token = token.Status.Token
	if err := clientcmd.WriteToFile(config, kubeconfig); err != nil {
		return err
	}
	of := thisBuild
	if strings.HasSuffix(pod.Containers[0].Image, ":"+latestRelease.tag) {
		of = latestRelease
	}
	began := metav1.Now()
	out, err := exec.CommandContext(ctx, of.operator, append(pod.Containers[0].Args, "--kubeconfig", kubeconfig)...).CombinedOutput()
	if of == thisBuild {
		r.mu.Lock()
		r.printed[job.Name] = string(out)
		r.mu.Unlock()
	}

	// Helm reads no log without a kubelet, so the condition has the output.
	conditions := []batchv1.JobConditionType{batchv1.JobFailureTarget, batchv1.JobFailed}
	if job.Status = (batchv1.JobStatus{StartTime: &began}); err == nil {
		conditions = []batchv1.JobConditionType{batchv1.JobSuccessCriteriaMet, batchv1.JobComplete}
		job.Status.Succeeded, job.Status.CompletionTime = 1, new(metav1.Now())
	}
	for _, condition := range conditions {
		job.Status.Conditions = append(job.Status.Conditions, batchv1.JobCondition{Type: condition, Status: corev1.ConditionTrue, Reason: string(out)})
	}
	if err := r.kube.Status().Update(ctx, job); err != nil {
		return err
	}
	if strings.Contains(string(out), "forbidden") {
		return fmt.Errorf("its role lacks a right:\n%s", out)
	}
	return nil
}
