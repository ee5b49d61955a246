package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// withFakeCompiler runs a script with a go command whose every product is the given shell program.
func withFakeCompiler(t *testing.T, program string, script ...string) (string, error) {
	compiler := filepath.Join(t.TempDir(), "go")
	const source = `#!/bin/sh
		flags=$*
		while [ "$1" != -o ]; do shift; done
		printf '#!/bin/sh\nflags="%s"\n%s\n' "$flags" "$PROGRAM" >"$2"
		chmod +x "$2"`
	if err := os.WriteFile(compiler, []byte(source), 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("../../../scripts/"+script[0], script[1:]...)
	cmd.Env = append(os.Environ(), "GO="+compiler, "PROGRAM="+program)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestOnlyAFailureCatchesAMutant(t *testing.T) {
	const pass = `echo '--- PASS: TestStaleMark (0s)'`
	for program, want := range map[string]string{
		"exit 1":                              "",
		pass:                                  "NOT (passed)",
		"exit 124":                            "NOT (timed out)", // the status of timeout(1)
		"kill -9 $$":                          "NOT (killed)",
		"echo '--- SKIP: TestStaleMark (0s)'": "NOT (skipped)",
		"echo no tests to run":                "NOT (skipped)",
	} {
		out, err := withFakeCompiler(t, `if [ -z "$PARLEY_MUTANT" ]; then `+pass+"; else "+program+"; fi", "mutants.sh", "stale-mark-taken")
		if (err == nil) != (want == "") || !strings.Contains(out, want) {
			t.Errorf("%s: want %q, got %v:\n%s", program, want, err, out)
		}
	}
}

func TestRaceInAServerFailsAPassingCommand(t *testing.T) {
	const racy = `report=${GORACE%% *}; case $flags in *-race*) echo DATA RACE >"${report#log_path=}.$$";; esac`
	for _, server := range []string{"true", racy} {
		out, err := withFakeCompiler(t, server, "race.sh", "sh", "-c", `"$PARLEY_TEST_BINARY"`)
		if want := server == racy; (err != nil) != want || strings.Contains(out, "DATA RACE") != want {
			t.Errorf("%s: %v:\n%s", server, err, out)
		}
	}
}

func TestRaceRunsInstrumentTheirServers(t *testing.T) {
	for _, r := range tableRows(t) {
		if strings.Contains(r.command, " -race") && r.inputs.startServer() && !strings.HasPrefix(r.command, raceServer) {
			t.Errorf("row %s starts a server without the race detector", r.name)
		}
		if matches(racePackages, r.dir) && r.inputs.startServer() {
			t.Errorf("the suite race:%s starts a server without the race detector", r.dir)
		}
	}
}

func TestRowFailsIfItsTestSkips(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll(logDir, 0o755); err != nil {
		t.Fatal(err)
	}
	for output, passes := range map[string]bool{"--- PASS: TestA": true, "    --- SKIP: TestA/b": false, "ok [no tests to run]": false} {
		if got := executeRow(row{name: "a", command: "echo '" + output + "'", goTests: []string{"TestA"}}, false); (got.err == nil) != passes {
			t.Errorf("%s: %v", output, got.err)
		}
	}
}
