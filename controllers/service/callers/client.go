package callers

import (
	"context"
	"fmt"
	"log/slog"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	core "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"github.com/causeway-mesh/causeway/federation/dataplane/callerfeed"
)

// Feed gives the publisher the pods of the cluster behind config whenever gateways subscribe, until
// ctx ends. namespace is the operator's.
func Feed(ctx context.Context, config *rest.Config, namespace string, publisher *callerfeed.Publisher, log *slog.Logger) error {
	config = rest.CopyConfig(config)
	config.ContentType = runtime.ContentTypeProtobuf // several times cheaper to decode than JSON
	client, err := core.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("creating the client for pods: %w", err)
	}
	publisher.Run(ctx, New(Deps{Pods: client.Pods(metav1.NamespaceAll), OwnPods: client.Pods(namespace), Sink: publisher, Log: log}).Run)
	return nil
}
