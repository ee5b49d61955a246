package pods

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/parleychat/parley/internal/test/server"
)

// entrypoint is that of the images.
const entrypoint = "/parley"

// enter mounts the triples SOURCE TARGET OPTION before "--" below a root, and runs the rest.
const enter = `root=$1; shift
mount --bind "$root" "$root"
mount -t proc proc "$root/proc"
while [ "$1" != -- ]; do mount --bind -o "$3" "$1" "$root$2"; shift 3; done; shift
mount -o remount,bind,ro "$root"
exec unshare --root "$root" --wd / "$@"`

func (p *pod) root() string { return filepath.Join(p.dir, "root") }

// volumeDir returns the directory of a volume. That of a claim outlives the pod.
func (p *pod) volumeDir(name string) string {
	for _, claim := range p.owner.Spec.VolumeClaimTemplates {
		if claim.Metadata.Name == name {
			return filepath.Join(p.k.dir, "volumes", name+"-"+p.name)
		}
	}
	for _, v := range p.owner.template.Spec.Volumes {
		if v.Name == name && v.Claim != nil {
			return filepath.Join(p.k.dir, "volumes", v.Claim.Name)
		}
	}
	return filepath.Join(p.dir, name)
}

// writeFiles makes the root directory and the volumes.
func (p *pod) writeFiles() (err error) {
	hosts := fmt.Sprintf("127.0.0.1 localhost\n%s %s\n", p.ip, p.name)
	if p.stateful() {
		hosts = fmt.Sprintf("127.0.0.1 localhost\n%s %s.%s.%s %[2]s\n", p.ip, p.name, p.owner.Spec.ServiceName, domain)
	}
	for name, text := range map[string]string{"etc/hosts": hosts, "etc/resolv.conf": resolverConfig, "dev/null": "", entrypoint: ""} {
		path := filepath.Join(p.root(), name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644))
	}
	err = errors.Join(err, os.MkdirAll(filepath.Join(p.root(), "proc"), 0o755))
	for _, m := range p.container.Mounts {
		dir := p.volumeDir(m.Name)
		err = errors.Join(err, os.MkdirAll(filepath.Join(p.root(), m.Path), 0o755), os.MkdirAll(dir, 0o755), p.share(dir, 0o775|os.ModeSetgid))
	}
	for _, v := range p.owner.template.Spec.Volumes {
		err = errors.Join(err, p.writeSecret(v))
	}
	for _, r := range []*probe{p.container.Startup, p.container.Liveness, p.container.Readiness} {
		if r != nil && r.HTTP.Scheme != "HTTP" {
			err = errors.Join(err, errors.New("the runner supports only probes over plain HTTP"))
		}
	}
	return err
}

// share gives a file of a volume to the pod's fsGroup.
func (p *pod) share(path string, mode os.FileMode) error {
	if hasUsers() {
		if err := os.Chown(path, 0, p.owner.template.Spec.SecurityContext.FSGroup); err != nil {
			return err
		}
	}
	return os.Chmod(path, mode)
}

func (p *pod) writeSecret(v volume) (err error) {
	if v.EmptyDir != nil || v.Claim != nil {
		return nil
	} else if v.Secret == nil {
		return fmt.Errorf("volume %s: the runner supports only Secrets, claims and empty directories", v.Name)
	}
	data := p.k.Secret(v.Secret.Name)
	if data == nil {
		return fmt.Errorf("there is no Secret %s", v.Secret.Name)
	}
	files := data
	if len(v.Secret.Items) > 0 {
		files = map[string]string{}
	}
	for _, item := range v.Secret.Items {
		files[item.Path] = data[item.Key]
	}
	for name, text := range files {
		path := filepath.Join(p.volumeDir(v.Name), name)
		err = errors.Join(err, os.WriteFile(path, []byte(text), 0o600), p.share(path, os.FileMode(cmp.Or(v.Secret.Mode, 0o644))))
	}
	return err
}

// process returns a command that runs in the pod, with the container's files, user and environment.
func (p *pod) process(command []string) (*server.Process, error) {
	env, err := p.environment()
	if err != nil {
		return nil, err
	}
	image := p.container.Image
	args := []string{
		"--target", fmt.Sprint(p.sandbox.PID()), "--net", "--uts", "unshare", "--mount", "sh", "-ec", enter, "sh", p.root(),
		p.k.opts.Binary(image[strings.LastIndex(image, ":")+1:]), entrypoint, "ro", "/dev/null", "/dev/null", "rw",
	}
	for _, m := range p.container.Mounts {
		args = append(args, p.volumeDir(m.Name), m.Path, map[bool]string{true: "ro", false: "rw"}[m.ReadOnly])
	}
	args = append(args, "--")
	if s := p.owner.template.Spec.SecurityContext; hasUsers() {
		args = append(args, "--setuid", fmt.Sprint(s.User), "--setgid", fmt.Sprint(s.Group))
	}
	for _, word := range command {
		args = append(args, expand(word, env))
	}
	return &server.Process{Binary: "nsenter", Args: args, Prepare: func(cmd *exec.Cmd) {
		cmd.Env = slices.Concat([]string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/", "HOSTNAME=" + p.name}, p.k.opts.ImageEnv)
		for name, value := range env {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
	}}, nil
}

// environment reads the ConfigMaps and Secrets again, as each start of a container does.
func (p *pod) environment() (map[string]string, error) {
	env := map[string]string{}
	for _, from := range p.container.EnvFrom {
		key := "Secret/" + cmp.Or(from.Secret, from.ConfigMap).Name
		if from.ConfigMap != nil {
			key = "ConfigMap/" + from.ConfigMap.Name
		}
		data := p.k.data(key)
		if data == nil {
			return nil, fmt.Errorf("there is no %s", key)
		}
		maps.Copy(env, data)
	}
	for _, v := range p.container.Env {
		value, found := expand(v.Value, env), v.From == nil
		switch {
		case found:
		case v.From.Secret != nil:
			value, found = p.k.Secret(v.From.Secret.Name)[v.From.Secret.Key]
		case v.From.Field != nil:
			value, found = p.field(v.From.Field.Path)
		}
		if !found {
			return nil, fmt.Errorf("cannot find the value of %s", v.Name)
		}
		env[v.Name] = value
	}
	return env, nil
}

func (p *pod) field(path string) (value string, known bool) {
	if label, ok := strings.CutPrefix(path, "metadata.labels['"); ok {
		return p.labels[strings.TrimSuffix(label, "']")], true
	}
	value, known = map[string]string{"metadata.name": p.name, "metadata.namespace": "default", "status.podIP": p.ip.String()}[path]
	return value, known
}

var references = regexp.MustCompile(`\$\$|\$\(\w+\)`)

// expand replaces $$ by $, and $(NAME) by a variable that is defined.
func expand(text string, env map[string]string) string {
	return references.ReplaceAllStringFunc(text, func(match string) string {
		if match == "$$" {
			return "$"
		} else if value, defined := env[match[2:len(match)-1]]; defined {
			return value
		}
		return match
	})
}
