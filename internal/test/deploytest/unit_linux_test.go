package deploytest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestUnitRunsTheManualsCluster starts the three machines of docs/operate/cluster.md with the command and
// the restrictions of the systemd unit. The peers are on loopback, and the media store is a directory.
func TestUnitRunsTheManualsCluster(t *testing.T) {
	testenv.RequireUserNamespaces(t)
	_, manual, _ := strings.Cut(readFile(t, "../../../docs/operate/cluster.md"), "## Setting up three machines")
	config := strings.ReplaceAll(regexp.MustCompile("(?s)```yaml(.*?)```").FindStringSubmatch(manual)[1], "\n   ", "\n")
	c, err := server.NewCluster(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	peers := []string{server.FreeAddress(), server.FreeAddress(), server.FreeAddress()}
	var nodes server.Group
	for _, peer := range peers {
		nodes = append(nodes, startUnit(t, strings.NewReplacer(
			"0.0.0.0:7400", strings.Replace(peer, "127.0.0.1", "0.0.0.0", 1), // the node must find its own entry
			"10.0.0.1:7400", peers[0], "10.0.0.2:7400", peers[1], "10.0.0.3:7400", peers[2],
			"/etc/parley/cluster", c.Credentials,
			regexp.MustCompile(`s3://\S+`).FindString(config), c.Media,
		).Replace(config), c.Dir, c.Media))
	}
	if err := nodes.AwaitReady(); err != nil {
		t.Fatal(err)
	}
	if err := server.Await(func() error {
		_, err := server.Run(t.Context(), "cluster", "status", "--config", nodes[0].Args[len(nodes[0].Args)-1])
		return err
	}); err != nil {
		t.Error(err)
	}
	if err := nodes.Stop(); err != nil {
		t.Error(err)
	}
}

func TestUnitRunsThePackagedConfig(t *testing.T) {
	testenv.RequireUserNamespaces(t)
	s := startUnit(t, readFile(t, "../../../deploy/parley.yaml"), t.TempDir())
	if err := errors.Join(s.AwaitReady(), s.Stop()); err != nil {
		t.Error(err)
	}
}

// knownDirectives are those that confine applies, and those that it leaves out because they do not
// restrict the process or, like the last two, hide only what it does not use.
var knownDirectives = strings.Fields(`ExecStart StateDirectory NoNewPrivileges PrivateTmp ProtectSystem RestrictAddressFamilies
	Description Documentation Wants After StartLimitIntervalSec User StateDirectoryMode ExecReload KillMode TimeoutStopSec
	Restart RestartSec OOMPolicy LimitNOFILE AmbientCapabilities WantedBy PrivateDevices ProtectHome`)

// startUnit starts the unit's command with a config file. The key file is in etc.
func startUnit(t *testing.T, config, etc string, readWritePaths ...string) *server.Process {
	t.Helper()
	unit := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^(\w+)=(.*)$`).FindAllStringSubmatch(readFile(t, "../../../deploy/systemd/parley.service"), -1) {
		unit[m[1]] = m[2]
		if !slices.Contains(knownDirectives, m[1]) {
			t.Fatalf("the unit has %s; apply it in confine, and add it to knownDirectives", m[1])
		}
	}
	keys, file, state, tmp := filepath.Join(etc, "keys.json"), filepath.Join(t.TempDir(), "parley.yaml"), t.TempDir(), t.TempDir()
	if _, err := os.Stat(keys); err != nil {
		if _, err := server.Run(t.Context(), "keygen", keys); err != nil {
			t.Fatal(err)
		}
	}
	writeFile(t, file, strings.NewReplacer(
		"/var/lib/"+unit["StateDirectory"], state, "/etc/parley/keys.json", keys, "0.0.0.0:8080", "127.0.0.1:0", "127.0.0.1:8081", "127.0.0.1:0",
	).Replace(config)+"disk-reserve: 1MiB\nhead-size: 1MiB\n", 0o600)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return server.Start(t, &server.Process{
		Name:  "unit",
		Under: []string{self, confineCommand, unit["RestrictAddressFamilies"], strings.Join(append(readWritePaths, state, tmp), ":")},
		Args:  strings.Fields(strings.Replace(unit["ExecStart"], "/etc/parley/parley.yaml", file, 1))[1:],
		Env:   []string{"HOME=" + state, "TMPDIR=" + tmp},
		Prepare: func(c *exec.Cmd) {
			c.Dir, c.SysProcAttr.Cloneflags = "/", syscall.CLONE_NEWUSER|syscall.CLONE_NEWNS
			c.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
			c.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
		},
	})
}

// confineCommand, as the first argument, makes the test binary restrict itself and become the server.
const confineCommand = "confine"

func init() {
	if len(os.Args) > 4 && os.Args[1] == confineCommand {
		fmt.Fprintln(os.Stderr, confine(strings.Fields(os.Args[2]), filepath.SplitList(os.Args[3]), os.Args[4:]))
		os.Exit(1)
	}
}

// confine runs a command that can write only to some directories, and create only sockets of some
// address families. It returns only after an error.
func confine(families, writable, command []string) error {
	runtime.LockOSThread() // the filter belongs to the thread
	err := unix.MountSetattr(unix.AT_FDCWD, "/", unix.AT_RECURSIVE, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY})
	for _, dir := range writable {
		err = errors.Join(err, unix.Mount(dir, dir, "", unix.MS_BIND, ""))
		err = errors.Join(err, unix.MountSetattr(unix.AT_FDCWD, dir, 0, &unix.MountAttr{Attr_clr: unix.MOUNT_ATTR_RDONLY}))
	}
	const load, equals, result = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, unix.BPF_RET | unix.BPF_K
	const callNumber, firstArgument = 0, 16 // offsets in seccomp_data
	filter := []unix.SockFilter{
		{Code: load, K: callNumber}, {Code: equals, K: unix.SYS_SOCKET, Jf: uint8(len(families) + 2)}, {Code: load, K: firstArgument},
	}
	numbers := map[string]uint32{"AF_INET": unix.AF_INET, "AF_INET6": unix.AF_INET6, "AF_UNIX": unix.AF_UNIX, "AF_NETLINK": unix.AF_NETLINK}
	for i, family := range families {
		filter = append(filter, unix.SockFilter{Code: equals, K: numbers[family], Jt: uint8(len(families) - i)})
	}
	filter = append(filter,
		unix.SockFilter{Code: result, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EAFNOSUPPORT)},
		unix.SockFilter{Code: result, K: unix.SECCOMP_RET_ALLOW})
	err = errors.Join(err, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	if err != nil {
		return fmt.Errorf("confine: %w", err)
	}
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(program))); errno != 0 {
		return fmt.Errorf("seccomp: %w", errno)
	}
	return syscall.Exec(command[0], command, os.Environ())
}
