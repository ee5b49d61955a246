package wsconform

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
)

// TestClients has the libraries that people use talk through the server, with
// compression and without: two users log in, one sends, gets his receipt, the other
// gets the message, and both say goodbye. `make tools` installs what they need.
func TestClients(t *testing.T) {
	testenv.Require(t, "node", "python3", "internal/test/wsconform/clients/node_modules", "internal/test/wsconform/clients/python")
	program := filepath.Join(t.TempDir(), "clients")
	build := exec.Command("go", "build", "-o", program, ".")
	build.Dir = "clients"
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build clients: %v\n%s", err, out)
	}
	for name, command := range map[string][]string{
		"gorilla": {program, "gorilla"}, "coder": {program, "coder"}, "ws": {"node", "talk.mjs"}, "websockets": {"python3", "talk.py"},
	} {
		for _, c := range []struct {
			server  *target
			offered string // whether the client offers compression
			name    string
		}{{plain, "off", "plain"}, {compressing, "on", "compressed"}, {compressing, "off", "not offered"}} {
			t.Run(name+" "+c.name, func(t *testing.T) {
				before, _ := c.server.Metric("parley_gateway_compressed_total")
				user := strings.ReplaceAll(fmt.Sprintf("%s-%s", name, c.name), " ", "-")
				args := append(command[1:len(command):len(command)], "ws://"+c.server.Address+"/ws", c.server.token(user), c.server.token(user+"-peer"), c.offered)
				cmd := exec.CommandContext(t.Context(), command[0], args...)
				cmd.Dir, cmd.Env = "clients", append(os.Environ(), "PYTHONPATH=python")
				if out, err := cmd.CombinedOutput(); err != nil || string(out) != "done\n" {
					t.Errorf("%v\n%s", err, out)
				}
				if after, err := c.server.Metric("parley_gateway_compressed_total"); err != nil || (after > before) != (c.offered == "on") {
					t.Errorf("%v messages were compressed, %v", after-before, err)
				}
			})
		}
	}
}
