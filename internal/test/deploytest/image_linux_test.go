package deploytest

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/parleychat/parley/internal/test/testenv"
)

// TestImage runs the Dockerfile's entry point and health check, with the compose file's
// environment, as the image's user in a root directory that holds only the binary, /tmp and
// the volume, and then an operator's commands. It needs no container engine.
func TestImage(t *testing.T) {
	testenv.RequireUserNamespaces(t)
	dockerfile := readFile(t, "../../../Dockerfile")
	instruction := func(pattern string) string {
		m := regexp.MustCompile(`(?m)^` + pattern + `$`).FindStringSubmatch(dockerfile)
		if m == nil {
			t.Fatalf("the Dockerfile has no line that matches %s", pattern)
		}
		return m[1]
	}
	arguments := func(prefix string) (args []string) {
		if err := json.Unmarshal([]byte(instruction(prefix+` (\[.*\])`)), &args); err != nil {
			t.Fatal(err)
		}
		return args
	}
	user, err := strconv.Atoi(instruction(`USER ([1-9][0-9]*):.*`))
	if err != nil {
		t.Fatal(err)
	}

	var compose struct {
		Services struct {
			Parley struct{ Environment map[string]string }
		}
	}
	if err := yaml.Unmarshal([]byte(readFile(t, "../../../compose.yaml")), &compose); err != nil {
		t.Fatal(err)
	}
	env := append(strings.Fields(instruction(`ENV (.*)`)), "PARLEY_DISK_RESERVE=1MiB")
	for name, value := range compose.Services.Parley.Environment {
		env = append(env, name+"="+value)
	}

	root := t.TempDir()
	writeFile(t, filepath.Join(root, arguments("ENTRYPOINT")[0]), readFile(t, binary), 0o755)
	if err := os.Mkdir(filepath.Join(root, instruction(`VOLUME (.*)`)), 0o755); err != nil {
		t.Fatal(err)
	}
	instruction(`COPY --from=build (/out/root/) /`)
	if err := os.Mkdir(filepath.Join(root, instruction(`.* mkdir -m 1777 /out/root(/\w+)`)), 0o755); err != nil {
		t.Fatal(err)
	}
	inImage := func(port string, args ...string) *exec.Cmd {
		return &exec.Cmd{
			Path: args[0], Args: args, Dir: "/", Env: append(env, "PARLEY_LISTEN=127.0.0.1:"+port),
			SysProcAttr: &syscall.SysProcAttr{
				Chroot:      root,
				Cloneflags:  syscall.CLONE_NEWUSER,
				UidMappings: []syscall.SysProcIDMap{{ContainerID: user, HostID: os.Getuid(), Size: 1}},
				GidMappings: []syscall.SysProcIDMap{{ContainerID: user, HostID: os.Getgid(), Size: 1}},
			},
		}
	}

	port := "0"
	run := func(t *testing.T, input, command string) string {
		t.Helper()
		cmd := inImage(port, append(arguments("ENTRYPOINT"), strings.Fields(command)...)...)
		var errors strings.Builder
		cmd.Stdin, cmd.Stderr = strings.NewReader(input), &errors
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("parley %s: %v\n%s%s", command, err, out, &errors)
		}
		return strings.TrimSpace(string(out))
	}
	t.Run("serving", func(t *testing.T) {
		server := inImage("0", append(arguments("ENTRYPOINT"), arguments("CMD")...)...)
		port = awaitServer(t, server)
		if out, err := inImage(port, arguments("HEALTHCHECK .* CMD")...).CombinedOutput(); err != nil {
			t.Errorf("health check: %v\n%s", err, out)
		}

		key := run(t, "", "key create test --data /data --scope users,conversations,messages,read")
		admin := "admin --url http://127.0.0.1:" + port + " --key " + key
		run(t, "", admin+" profile alice --name Alice")
		var group struct{ ID string }
		if err := json.Unmarshal([]byte(run(t, "", admin+" create --as alice --title Lunch")), &group); err != nil {
			t.Fatal(err)
		}
		run(t, `{"from":"alice","at":"2024-05-01 14:00:00","text":"Pizza?"}`, admin+" import --timezone Europe/Berlin "+group.ID)
	})
	// The server has stopped. A backup of a running one needs /proc, which a container engine mounts and this root lacks.
	for _, command := range []string{
		"version", "keygen /tmp/keys.json", "cluster credentials /tmp/credentials",
		"backup create /tmp/backup --data /data", "backup verify /tmp/backup", "backup restore /tmp/backup /tmp/restored",
		"verify /tmp/restored",
	} {
		run(t, "", command)
	}
}
