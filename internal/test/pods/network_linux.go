package pods

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/test/server"
)

// HostIP is the address at which pods reach the test. Their network has no other way out.
const HostIP = "10.244.0.1"

const (
	isolatedVariable = "PARLEY_TEST_ISOLATED"
	domain           = "default.svc.cluster.local"
	resolverConfig   = "nameserver " + HostIP + "\nsearch " + domain + " svc.cluster.local cluster.local\noptions ndots:5\n"
)

// Isolate runs the calling test again in its own network, mount and PID namespaces, and reports
// whether this is that run. Without root, it also needs a user namespace, in which pods run as root.
func Isolate(t *testing.T) bool {
	if os.Getenv(isolatedVariable) != "" {
		return true
	}
	args, privileges := []string{"--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"}, "root"
	if os.Geteuid() != 0 {
		args, privileges = append(args, "--user", "--map-root-user"), "user"
	}
	only := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	args = append(args, os.Args[0], "-test.v", "-test.run", only, "-test.artifacts", "-test.outputdir", t.ArtifactDir())
	cmd := exec.CommandContext(t.Context(), "unshare", args...)
	cmd.Env = append(os.Environ(), isolatedVariable+"="+privileges, "PATH="+os.Getenv("PATH")+":/usr/sbin")
	var output server.Log
	cmd.Stdout, cmd.Stderr = &output, &output
	ended, err := child.Start(cmd)
	<-ended
	t.Log(output.String())
	if err != nil || !cmd.ProcessState.Success() || !strings.Contains(output.String(), "--- PASS: "+t.Name()) {
		t.Errorf("the run in new namespaces failed: %v, %v", cmd.ProcessState, err)
	}
	return false
}

// hasUsers reports whether processes can run as other users.
func hasUsers() bool { return os.Getenv(isolatedVariable) == "root" }

// shell runs a script with arguments.
func shell(script string, args ...string) error {
	_, err := server.Output(exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...))
	return err
}

// openNetwork creates the bridge, and gives the test the pods' resolver.
func openNetwork(dir string) error {
	if os.Getenv(isolatedVariable) == "" {
		return fmt.Errorf("call Isolate first, which sets %s", isolatedVariable)
	}
	return shell(`ip link set lo up
		ip link add name pods address 02:00:00:00:00:01 type bridge
		ip address add "$1/24" dev pods
		ip link set pods up
		printf %s "$2" > "$3/resolv.conf"
		mount --bind "$3/resolv.conf" /etc/resolv.conf`, HostIP, resolverConfig, dir)
}

// plug connects the network namespace of a process to the bridge. The MAC address follows the IP
// address, so that no ARP cache delays a pod that takes over another's.
func plug(pid int, hostname string, ip netip.Addr) error {
	return shell(`ip link add name "pod$1" type veth peer name eth0 address "$4" netns "$1"
		ip link set "pod$1" master pods up
		nsenter --target "$1" --net --uts sh -ec 'hostname "$0"; ip link set lo up; ip address add "$1/24" dev eth0; ip link set eth0 up' \
			"$2" "$3"`, fmt.Sprint(pid), hostname, ip.String(), fmt.Sprintf("02:00:00:00:00:%02x", ip.As4()[3]))
}

// unplug frees an address at once. The kernel deletes a namespace's devices later.
func unplug(pid int) error { return shell(`ip link delete "pod$1"`, fmt.Sprint(pid)) }

// zone is the DNS records from one time on.
type zone struct {
	since   time.Time
	records map[string]netip.Addr
}

// SetDNSLag makes DNS answer with the records of so long ago.
func (k *Cluster) SetDNSLag(lag time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.lag = lag
}

func (k *Cluster) resolve(name string) (netip.Addr, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	var records map[string]netip.Addr
	for _, z := range k.zones {
		if time.Since(z.since) >= k.lag {
			records = z.records
		}
	}
	ip, ok := records[name]
	return ip, ok
}

// serveDNS answers queries until the connection is closed. See RFC 1035, section 4.1.
func (k *Cluster) serveDNS(conn net.PacketConn) {
	const headerSize, typeA, nameError = 12, 1, 3
	for query := make([]byte, 1500); ; {
		n, from, err := conn.ReadFrom(query)
		if err != nil {
			return
		}
		var labels []string
		end := headerSize
		for ; end < n && query[end] != 0; end += 1 + int(query[end]) {
			labels = append(labels, string(query[end+1:min(end+1+int(query[end]), n)]))
		}
		if end+5 > n {
			continue
		}
		reply := append([]byte{query[0], query[1], 0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, query[headerSize:end+5]...)
		if ip, known := k.resolve(strings.Join(labels, ".")); !known {
			reply[3] |= nameError
		} else if binary.BigEndian.Uint16(query[end+1:]) == typeA {
			reply[7] = 1
			reply = append(append(reply, 0xc0, headerSize, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4), ip.AsSlice()...)
		}
		_, _ = conn.WriteTo(reply, from) // the pod may be gone
	}
}
