package main

import (
	"errors"
	"os/exec"
	"strings"
	"testing"
)

func (w *workplace) choice() *choice {
	repo, suites := w.suites()
	return &choice{repo: repo, suites: suites, chosen: map[string]suite{}}
}

func describeChoice(c *choice) string {
	var words []string
	for _, s := range c.sorted() {
		words = append(append(words, s.name), s.tests...)
	}
	return strings.Join(words, " ")
}

func TestStressChoosesChangedTests(t *testing.T) {
	w := newWorkplace(t)
	w.shell(`cat >>low/low_test.go <<-END
		func TestSame(t *testing.T) { t.Log() }
		func TestEdited(t *testing.T) { t.Log(1) }
		func TestHelped(t *testing.T) { world{}.start() }
		type world struct{}
		func (world) start() { wait(2) }
		END
		git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qam second
		sed -i -e 's/(1)/(3)/; s/(2)/(4)/; s|^func TestSame|// A new comment.\n&|' low/low_test.go
		printf 'package high\nfunc TestNew(t *testing.T) {}\n' >high/new_test.go
		mkdir -p clients/js/test && touch clients/js/test/new.test.ts && echo >>high/sub/sub.go`)
	c := w.choice()
	must(t, c.addChanged("HEAD"))
	if got, want := describeChoice(c), "high TestNew js-test/new low TestEdited TestHelped"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStressChoosesFlakyTests(t *testing.T) {
	w := newWorkplace(t)
	w.scripts = map[string][]string{
		"low":   {"echo '--- FAIL: TestA (1s)'; echo FAIL; exit 1", "echo '--- PASS: TestA (1s)'"},
		"check": {"exit 1"},
	}
	w.expect("two flaky suites", "browser/a browser/b check check high high/sub low low")
	h, err := openHistory()
	must(t, err)
	c := w.choice()
	c.addFlaky(h)
	if got, want := describeChoice(c), "check low TestA"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStressChoosesNamedTests(t *testing.T) {
	w := newWorkplace(t)
	w.shell("echo 'func TestA(t *testing.T) {}' >>low/low_test.go")
	c := w.choice()
	must(t, errors.Join(c.addNamed("low:TestA"), c.addNamed("browser")))
	if got, want := describeChoice(c), "browser/a browser/b low TestA"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, misspelt := range []string{"low:TestB", "lo", "check:TestA"} {
		if err := c.addNamed(misspelt); err == nil {
			t.Errorf("%s is accepted", misspelt)
		}
	}
}

func TestStressStopsAtAFailure(t *testing.T) {
	for failing, want := range map[int]int{0: 5, 3: 3} {
		runs := 0
		got := repeat(suite{name: "a"}, 5, func(suite, bool) result {
			runs++
			if runs == failing {
				return result{err: errors.New("failed")}
			}
			return result{}
		})
		if runs != want || (got.err != nil) != (failing > 0) {
			t.Errorf("with a failure in run %d: %d runs; %v", failing, runs, got.err)
		}
	}
}

func TestStressFailsIfEveryTestIsSkipped(t *testing.T) {
	newWorkplace(t)
	for output, passes := range map[string]bool{"--- SKIP: TestA": false, "--- SKIP: TestA\n--- PASS: TestB": true} {
		echo := func(s suite, _ bool) result { return runLogged(s.name, exec.Command("echo", output)) }
		if got := repeat(suite{name: "low", dir: "low"}, 2, echo); (got.err == nil) != passes {
			t.Errorf("%q: %v", output, got.err)
		}
	}
}
