package charttest

import (
	"errors"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

const (
	chart      = "../../../deploy/helm"
	rulesFile  = "../../../deploy/prometheus/parley.rules.yml"
	reference  = "../../../docs/reference/configuration.md"
	everything = "--values=testdata/everything.yaml"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	check(t, err)
	return string(b)
}

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func program(t *testing.T, name string) string {
	t.Helper()
	testenv.Require(t, "bin/"+name)
	path, err := filepath.Abs(filepath.Join("../../../bin", name))
	check(t, err)
	return path
}

// client runs helm or kubectl with nothing of the user's environment, so that they reach only the server in the kubeconfig.
func client(t *testing.T, kubeconfig, name string, args ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program(t, name), args...)
	cmd.Env = []string{"KUBECONFIG=" + kubeconfig, "HOME=" + filepath.Dir(kubeconfig)}
	return server.Output(cmd)
}

// helm runs a command that needs no API server.
func helm(t *testing.T, args ...string) (string, error) {
	t.Helper()
	return client(t, writeFile(t, filepath.Join(t.TempDir(), "kubeconfig"), "apiVersion: v1\nkind: Config\n"), "helm", args...)
}

type labels = map[string]string

// object has the fields of all kinds that the tests read.
type object struct {
	Kind     string
	Metadata struct {
		Name        string
		Annotations labels
	}
	Data labels
	Spec struct {
		Selector map[string]any
		Ports    []struct{ Port int }
		Template struct {
			Metadata struct{ Labels labels }
			Spec     podSpec
		}
		Groups []ruleGroup
	}
}

type ruleGroup struct {
	Rules []struct{ Alert, Expr string }
}

type podSpec struct {
	Containers []struct {
		Args []string
		Env  []struct {
			Name, Value string
			From        map[string]any `yaml:"valueFrom"`
		}
		EnvFrom []struct {
			ConfigMap struct {
				Name     string
				Optional bool
			} `yaml:"configMapRef"`
		} `yaml:"envFrom"`
		Mounts []struct {
			Name string
			Path string `yaml:"mountPath"`
		} `yaml:"volumeMounts"`
	}
	Volumes []struct {
		Name   string
		Secret struct {
			Name     string `yaml:"secretName"`
			Optional bool
			Items    []struct{ Key string }
		}
	}
}

// env returns the variables of the pod's container. One that refers to a field or a Secret has the value "reference".
func (p podSpec) env(objects map[string]object) labels {
	env := labels{}
	for _, source := range p.Containers[0].EnvFrom {
		maps.Copy(env, objects["ConfigMap/"+source.ConfigMap.Name].Data)
	}
	for _, e := range p.Containers[0].Env {
		env[e.Name] = strings.ReplaceAll(e.Value, "$$", "$")
		if e.From != nil {
			env[e.Name] = "reference"
		}
	}
	return env
}

// render returns the objects of a release by KIND/NAME.
func render(t *testing.T, release string, args ...string) map[string]object {
	t.Helper()
	out, err := helm(t, append([]string{"template", release, chart, "--namespace=chat"}, args...)...)
	check(t, err)
	objects := map[string]object{}
	for decoder := yaml.NewDecoder(strings.NewReader(out)); ; {
		var o object
		err := decoder.Decode(&o)
		if errors.Is(err, io.EOF) {
			return objects
		}
		check(t, err)
		objects[o.Kind+"/"+o.Metadata.Name] = o
	}
}
