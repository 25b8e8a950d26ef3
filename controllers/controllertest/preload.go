package controllertest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

// crdKeyPrefix is where an API server keeps CRDs in etcd.
const crdKeyPrefix = "/registry/apiextensions.k8s.io/customresourcedefinitions/"

// preload writes CRDs into etcd as if they had been installed long ago, and waits until they are served. Creating them
// would compile every validation rule and write each CRD three times, and delay the first objects by two seconds.
// Install does create them, and so do the tests of the product's own installation.
func (s *APIServer) preload(options envtest.CRDInstallOptions) error {
	etcd := &http.Client{Timeout: patience, Transport: &http.Transport{}}
	defer etcd.CloseIdleConnections()
	for _, crd := range options.CRDs {
		markEstablished(crd, metav1.NewTime(time.Now().Add(-time.Hour)))
		if err := putJSON(etcd, s.env.ControlPlane.Etcd.URL.String(), crdKeyPrefix+crd.Name, crd); err != nil {
			return fmt.Errorf("storing CRD %s: %w", crd.Name, err)
		}
	}
	return envtest.WaitForCRDs(s.Config, options.CRDs, options)
}

// markEstablished sets what the API server and its controllers add to a new CRD.
func markEstablished(crd *apiextensionsv1.CustomResourceDefinition, since metav1.Time) {
	apiextensionsv1.SetObjectDefaults_CustomResourceDefinition(crd)
	crd.UID, crd.CreationTimestamp, crd.Generation = uuid.NewUUID(), since, 1
	crd.Status.AcceptedNames = crd.Spec.Names
	crd.Status.Conditions = []apiextensionsv1.CustomResourceDefinitionCondition{
		{Type: apiextensionsv1.NamesAccepted, Status: apiextensionsv1.ConditionTrue, LastTransitionTime: since, Reason: "NoConflicts", Message: "no conflicts found"},
		{Type: apiextensionsv1.Established, Status: apiextensionsv1.ConditionTrue, LastTransitionTime: since, Reason: "InitialNamesAccepted", Message: "the initial names have been accepted"},
	}
}

// putJSON stores a value through etcd's HTTP API.
func putJSON(etcd *http.Client, endpoint, key string, value any) error {
	encoded, err := json.Marshal(value)
	if err != nil {
		return err
	}
	request, err := json.Marshal(map[string][]byte{"key": []byte(key), "value": encoded})
	if err != nil {
		return err
	}
	response, err := etcd.Post(endpoint+"/v3/kv/put", "application/json", bytes.NewReader(request))
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("etcd answers %s: %s", response.Status, text)
	}
	return err
}
