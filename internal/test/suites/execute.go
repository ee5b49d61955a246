package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/test/testenv"
)

const (
	logDir = "bin/test/logs"
	// Test binaries stay in binaryDir between runs, and the go command links only those that are out of date.
	binaryDir = "bin/test/packages"

	// lazyGC trades memory for CPU in the Go tools, the tests and the servers that they start.
	lazyGC = "GOGC=400"
	// requireTools makes a test fail where it would be skipped for lack of a tool.
	requireTools = "PARLEY_REQUIRE_TOOLS=1"
)

// A result is the outcome of a suite, or of a step of the preparation.
type result struct {
	name      string
	err       error
	wall, cpu time.Duration // cpu covers the child processes that were waited for

	seed      string // the first seed of a row that takes one
	failedLog string // of the try before, if that failed and this one passed
	strict    string // see whyStrict
	remark    string // about the second try of a failure
}

func (r result) logFile() string {
	name := r.name
	if name == "." {
		name = "root"
	}
	return filepath.Join(logDir, strings.NewReplacer("/", "-", ":", "-", " ", "-").Replace(name)+".log")
}

// firstLogFile has the output of the first try, if there was a second.
func (r result) firstLogFile() string {
	return strings.TrimSuffix(r.logFile(), ".log") + ".first-try.log"
}

func install() result {
	return measure("(install)", shown(makeCommand("tools")))
}

// prepare builds and compiles what the suites need. It stops at the first step that fails.
func prepare(suites []suite) []result {
	var needs []string
	for _, s := range suites {
		needs = append(needs, s.inputs.needs...)
	}
	slices.Sort(needs)
	fmt.Printf("Suites to run: %d. The output is in %s. With empty caches, compiling takes many minutes.\n", len(suites), logDir)
	var results []result
	for _, step := range []struct {
		name     string
		commands []*exec.Cmd
	}{
		{"(build)", buildCommands(slices.Compact(needs))},
		{"(compile tests)", compileCommands(suites, false)},
		{"(compile race tests)", compileCommands(suites, true)},
	} {
		if len(step.commands) > 0 && len(failures(results)) == 0 {
			results = append(results, measure(step.name, step.commands...))
		}
	}
	return results
}

// shown makes measure print a command's output, besides logging it.
func shown(cmd *exec.Cmd) *exec.Cmd {
	cmd.Stdout = os.Stdout
	cmd.WaitDelay = time.Minute // a process that the command leaves behind may keep the pipe open
	return cmd
}

func makeCommand(args ...string) *exec.Cmd {
	return exec.Command("make", append([]string{"--no-print-directory"}, args...)...)
}

func buildCommands(needs []string) []*exec.Cmd {
	if len(needs) == 0 {
		return nil
	}
	return []*exec.Cmd{makeCommand(append([]string{"--jobs=2"}, needs...)...)}
}

// binary returns the path of a Go suite's test binary. The go command names it after the last element of the import
// path, so packages that share that element need different directories.
func (s suite) binary() string {
	mode := "plain"
	if s.race {
		mode = "race"
	}
	return filepath.Join(binaryDir, mode, fmt.Sprint(s.namesakes), path.Base(path.Join(module, s.dir))+".test")
}

// compileCommands compiles the Go suites with one command for each output directory, because loading the packages
// again for each suite would take longer than many of the suites do.
func compileCommands(suites []suite, race bool) []*exec.Cmd {
	var commands []*exec.Cmd
	byDir := map[string]*exec.Cmd{}
	for _, s := range suites {
		if s.dir == "" || s.race != race {
			continue
		}
		dir := filepath.Dir(s.binary()) + "/"
		if byDir[dir] == nil {
			// As `go test` does when it runs a binary itself, the flags leave out the debug information.
			cmd := exec.Command(goCommand, "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", dir)
			cmd.Env = append(os.Environ(), lazyGC)
			if race {
				cmd.Args = append(cmd.Args, "-race")
				cmd.Env = append(cmd.Env, "CGO_ENABLED=1")
			}
			byDir[dir] = cmd
			commands = append(commands, cmd)
		}
		if !slices.Contains(byDir[dir].Args, "./"+s.dir) {
			byDir[dir].Args = append(byDir[dir].Args, "./"+s.dir)
		}
	}
	return commands
}

// command returns the suite's program with its arguments, and the variables that it gets besides the caller's.
func (s suite) command(root string) (args, env []string) {
	env = []string{"PARLEY_TEST_BINARY=" + filepath.Join(root, "bin", "parley")}
	if !s.short {
		env = append(env, requireTools)
	}
	if s.race {
		env = append(env, strings.TrimSpace(fourPollers))
	}
	if !matches(defaultGCPackages, s.dir) {
		env = append(env, lazyGC)
	}
	if s.dir == "" {
		args = []string{"make", "--no-print-directory", s.target, "FILES=" + strings.Join(s.files, " ")}
		for _, built := range slices.Sorted(slices.Values(s.inputs.needs)) {
			args = append(args, "--assume-old="+built)
		}
		if len(s.tests) > 0 {
			env = append(env, onlyVariable+"="+strings.Join(s.tests, "\n"))
		}
		return args, env
	}
	args = []string{
		filepath.Join(root, s.binary()), "-test.v", "-test.paniconexit0",
		fmt.Sprintf("-test.timeout=%v", testenv.Timeout(30*time.Minute)), fmt.Sprintf("-test.short=%t", s.race || s.short),
	}
	if len(s.tests) > 0 {
		args = append(args, "-test.run=^("+strings.Join(s.tests, "|")+")$")
	}
	return args, env
}

func (s suite) check() check {
	args, env := s.command("") // all clones have the same command
	return check{name: s.name, command: strings.Join(slices.Concat(env, args), " "), inputs: s.inputs}
}

// execute runs a suite. In the background, it has a lower priority than other processes.
func execute(s suite, background bool) result {
	root, err := os.Getwd()
	if err != nil {
		return result{name: s.name, err: err}
	}
	args, env := s.command(root)
	if background {
		// A higher value would starve the suite on a machine that has other work.
		args = append([]string{"nice", "-n", "5"}, args...)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = filepath.Join(root, s.dir)
	cmd.Env = append(cmd.Environ(), env...)
	return runLogged(s.name, cmd)
}

// measure runs commands one after the other until one fails, and prints a line about them.
func measure(name string, commands ...*exec.Cmd) result {
	return runLogged(name, commands...).announce()
}

func (r result) announce() result {
	fmt.Printf("%-5s  %s  %.1fs\n", r.verdict(), r.name, r.wall.Seconds())
	return r
}

func runLogged(name string, commands ...*exec.Cmd) result {
	r := result{name: name}
	start := time.Now()
	log, err := os.Create(r.logFile())
	if err != nil {
		r.err = err
		return r
	}
	for _, cmd := range commands {
		var out io.Writer = log
		if cmd.Stdout != nil {
			out = io.MultiWriter(log, cmd.Stdout)
		}
		cmd.Stdout, cmd.Stderr = out, out
		r.err = runChild(cmd)
		if cmd.ProcessState != nil {
			r.cpu += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		}
		if r.err != nil {
			_, _ = fmt.Fprintln(log, "suites:", r.err) // all that a killed process leaves
			break
		}
	}
	r.err = errors.Join(r.err, log.Close())
	r.wall = time.Since(start)
	return r
}
