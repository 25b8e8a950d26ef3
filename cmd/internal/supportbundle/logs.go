package supportbundle

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/causeway-mesh/causeway/federation/adminapi"
)

// maxLogBytes bounds one container's log.
const maxLogBytes = 4 << 20

func (c *collector) collectLogs(ctx context.Context, p *corev1.Pod) {
	if c.cfg.LogLines == 0 {
		return
	}
	for _, container := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		c.collectLog(ctx, p.Name, container.Name+".log", corev1.PodLogOptions{Container: container.Name})
		if container.RestartCount > 0 {
			c.collectLog(ctx, p.Name, container.Name+".previous.log", corev1.PodLogOptions{Container: container.Name, Previous: true})
		}
	}
}

// collectLog keeps the newest lines of a log. They arrive last, so after a transfer that breaks off it asks once more,
// for half as many lines as have arrived.
func (c *collector) collectLog(ctx context.Context, pod, name string, options corev1.PodLogOptions) {
	file := path.Join("pods", pod, name)
	options.TailLines = &c.cfg.LogLines
	log, err := c.readLog(ctx, pod, options)
	if fewer := log.lines / 2; err != nil && fewer > 0 {
		options.TailLines = &fewer
		if shorter, again := c.readLog(ctx, pod, options); again == nil {
			c.failed(file, fmt.Errorf("only its last %d lines were collected, because a longer transfer broke off: %w", fewer, err))
			log, err = shorter, nil
		}
	}
	text, cut := log.text()
	if cut {
		c.failed(file, fmt.Errorf("its oldest lines were left out, to keep it within %d MiB", maxLogBytes>>20))
	}
	switch {
	case err != nil && len(text) == 0:
		c.failed(file, err)
		return
	case err != nil:
		c.failed(file, fmt.Errorf("its newest lines are missing, so ask for fewer with --log-lines: %w", err))
	}
	c.add(file, text)
}

// readLog returns what has arrived, also with an error. It sets no LimitBytes, with which the kubelet would drop the newest lines.
func (c *collector) readLog(ctx context.Context, pod string, options corev1.PodLogOptions) (*logTail, error) {
	ctx, cancel := context.WithTimeout(ctx, adminapi.QueryTimeout)
	defer cancel()
	log := &logTail{}
	stream, err := c.kube.CoreV1().Pods(c.cfg.Namespace).GetLogs(pod, &options).Stream(ctx)
	if err != nil {
		return log, err
	}
	defer func() { _ = stream.Close() }()
	_, err = io.Copy(log, stream)
	return log, err
}

// logTail is an io.Writer that keeps the end of a log, in about twice maxLogBytes of memory.
type logTail struct {
	// kept has more than maxLogBytes once anything has been dropped.
	kept []byte
	// lines counts all lines, including the dropped ones.
	lines int64
}

func (t *logTail) Write(p []byte) (int, error) {
	t.lines += int64(bytes.Count(p, []byte("\n")))
	if t.kept = append(t.kept, p...); len(t.kept) > 2*maxLogBytes {
		t.kept = slices.Delete(t.kept, 0, len(t.kept)-maxLogBytes-1)
	}
	return len(p), nil
}

// text returns the last lines that fit into maxLogBytes. It never begins within a line, where a credential could lack the
// name by which it is redacted.
func (t *logTail) text() (text []byte, cut bool) {
	if len(t.kept) <= maxLogBytes {
		return t.kept, false
	}
	_, text, _ = bytes.Cut(t.kept[len(t.kept)-maxLogBytes-1:], []byte("\n"))
	return text, true
}
