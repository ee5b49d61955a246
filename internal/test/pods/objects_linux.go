package pods

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"
)

// object has the fields of all kinds that the runner uses.
type object struct {
	Kind      string
	Metadata  metadata
	Data      map[string]string // decoded, also in a Secret
	Immutable bool
	Spec      struct {
		// Of a workload.
		Replicas             int
		ServiceName          string `yaml:"serviceName"`
		PodManagementPolicy  string `yaml:"podManagementPolicy"`
		Template             yaml.Node
		VolumeClaimTemplates []struct{ Metadata metadata } `yaml:"volumeClaimTemplates"`

		// Of a Service.
		ClusterIP                string `yaml:"clusterIP"`
		PublishNotReadyAddresses bool   `yaml:"publishNotReadyAddresses"`
		Selector                 map[string]any
		Ports                    []struct {
			TargetPort string `yaml:"targetPort"`
		}
	}

	template template
	revision string // differs if the template does
}

type metadata struct {
	Name                string
	Labels, Annotations map[string]string
}

type template struct {
	Metadata metadata
	Spec     struct {
		Containers      []container
		InitContainers  []container `yaml:"initContainers"`
		Volumes         []volume
		GraceSeconds    int `yaml:"terminationGracePeriodSeconds"`
		SecurityContext struct {
			User    int `yaml:"runAsUser"`
			Group   int `yaml:"runAsGroup"`
			FSGroup int `yaml:"fsGroup"`
		} `yaml:"securityContext"`
	}
}

type container struct {
	Image         string
	Command, Args []string
	Env           []variable
	EnvFrom       []struct {
		ConfigMap *reference `yaml:"configMapRef"`
		Secret    *reference `yaml:"secretRef"`
	} `yaml:"envFrom"`
	Ports []struct {
		Name   string
		Number int `yaml:"containerPort"`
	}
	Mounts []struct {
		Name     string
		Path     string `yaml:"mountPath"`
		ReadOnly bool   `yaml:"readOnly"`
	} `yaml:"volumeMounts"`
	Startup   *probe `yaml:"startupProbe"`
	Liveness  *probe `yaml:"livenessProbe"`
	Readiness *probe `yaml:"readinessProbe"`
	Lifecycle any
}

type variable struct {
	Name, Value string
	From        *struct {
		Secret *reference `yaml:"secretKeyRef"`
		Field  *struct {
			Path string `yaml:"fieldPath"`
		} `yaml:"fieldRef"`
	} `yaml:"valueFrom"`
}

type reference struct{ Name, Key string }

type volume struct {
	Name     string
	EmptyDir *struct{} `yaml:"emptyDir"`
	Claim    *struct {
		Name string `yaml:"claimName"`
	} `yaml:"persistentVolumeClaim"`
	Secret *struct {
		Name  string `yaml:"secretName"`
		Mode  uint32 `yaml:"defaultMode"`
		Items []struct{ Key, Path string }
	}
}

type probe struct {
	HTTP      struct{ Path, Port, Scheme string } `yaml:"httpGet"`
	Period    int                                 `yaml:"periodSeconds"`
	Timeout   int                                 `yaml:"timeoutSeconds"`
	Threshold int                                 `yaml:"failureThreshold"`
}

func (o *object) key() string { return o.Kind + "/" + o.Metadata.Name }

// selects reports whether a Service's selector matches some labels.
func (o *object) selects(labels map[string]string) bool {
	for name, value := range o.Spec.Selector {
		if labels[name] != value {
			return false
		}
	}
	return true
}

func parse(manifest string) (objects []*object, err error) {
	for documents := yaml.NewDecoder(strings.NewReader(manifest)); ; {
		o := &object{}
		if err := documents.Decode(o); errors.Is(err, io.EOF) {
			return objects, nil
		} else if err != nil {
			return nil, err
		}
		if err := o.complete(); err != nil {
			return nil, fmt.Errorf("%s: %w", o.key(), err)
		}
		objects = append(objects, o)
	}
}

func (o *object) complete() error {
	switch o.Kind {
	case "Secret":
		for name, encoded := range o.Data {
			value, err := base64.StdEncoding.DecodeString(encoded)
			if err != nil {
				return err
			}
			o.Data[name] = string(value)
		}
	case "StatefulSet", "Deployment", "Job":
		revision, err := yaml.Marshal(&o.Spec.Template)
		if err := errors.Join(err, o.Spec.Template.Decode(&o.template)); err != nil {
			return err
		}
		o.revision = string(revision)
		if s := &o.template.Spec; len(s.Containers) != 1 || len(s.InitContainers) > 0 || s.Containers[0].Lifecycle != nil {
			return errors.New("the runner supports only one container, without lifecycle hooks")
		}
		if o.Kind == "StatefulSet" && o.Spec.PodManagementPolicy != "Parallel" {
			return errors.New("the runner supports only Parallel pod management")
		}
	}
	return nil
}
