package main

import (
	"cmp"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
)

// pinnedVersions are the files that choose and install the Go modules, and the tools in the user's cache directory.
var pinnedVersions = []string{
	"go.mod", "go.sum", "scripts/tools.sh", "scripts/cache.sh", "scripts/python.txt", "scripts/rest.txt", "scripts/kafka/pom.xml",
}

// versionCommands print the versions of the tools that come from the system.
var versionCommands = []string{
	"node --version", "npm --version", "python3 --version", "java -version", "cc --version", "protoc --version",
	"chromium --version", "chromium-headless-shell --version", "redis-server --version", "nats-server --version",
	"haproxy -v", "kcat -V", "strace -V", "openssl version", "curl --version", "jq --version", "age --version", "ip -V",
	"nginx -v", "git --version", "make --version", "bash --version", "uname -sr",
}

// variables change what a suite runs, as do those whose names begin with PARLEY.
var variables = []string{
	"BROWSERS", "CHROMIUM", "CHROMIUM_FULL", "GODEBUG", "GOGC", "GOMAXPROCS", "GOMEMLIMIT", "GORACE", "KILLS", "LIVEKIT", "LONG",
	"MLS_CC", "MLS_OPTIMIZE", "NODE_OPTIONS", "PART", "PARTS", "PATIENCE_MS", "PREVIEWS", "SCALE", "SEED", "TZ",
}

// overriddenVariables are set by this command, whatever the caller's values are.
var overriddenVariables = []string{"PARLEY_REQUIRE_TOOLS", "PARLEY_TEST_BINARY"}

// describeEnvironment returns what can change a result besides the files of the repository: the versions of the tools,
// and the variables except the ignored ones.
func describeEnvironment(ignored ...string) string {
	return strings.Join(slices.Concat(toolVersions(versionCommands), setVariables(ignored)), "\n")
}

// describeGo is describeEnvironment for tests that use no other tool.
func describeGo() string {
	return strings.Join(slices.Concat(toolVersions(nil), setVariables(nil)), "\n")
}

// toolVersions returns the versions of Go and of other tools.
func toolVersions(others []string) []string {
	commands := [][]string{{goCommand, "env", "GOVERSION", "GOOS", "GOARCH", "GOAMD64", "GOEXPERIMENT", "GOFLAGS", "CGO_ENABLED"}}
	for _, command := range others {
		commands = append(commands, strings.Fields(command))
	}
	versions := make([]string, len(commands))
	var running sync.WaitGroup
	for i, args := range commands {
		running.Go(func() { versions[i] = version(args[0], args[1:]) })
	}
	running.Wait()
	return versions
}

// version returns what a program prints, which is nothing if it is not installed.
func version(program string, args []string) string {
	if _, err := exec.LookPath(program); err != nil {
		program = "/usr/sbin/" + program // Debian's servers are not on an ordinary user's PATH
	}
	var out, log strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Stdout = &out
	cmd.Stderr = &log
	_ = cmd.Run()
	// Java prints its version to standard error. Other programs print warnings there, which can have the time in them.
	return cmp.Or(out.String(), log.String())
}

// setVariables returns NAME=VALUE for each variable that is set and can change a result, sorted.
func setVariables(ignored []string) []string {
	var set []string
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		matters := strings.HasPrefix(name, "PARLEY") || slices.Contains(variables, name)
		if matters && value != "" && !slices.Contains(overriddenVariables, name) && !slices.Contains(ignored, name) {
			set = append(set, entry)
		}
	}
	slices.Sort(set)
	return set
}
