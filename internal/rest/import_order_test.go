package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// Further fields of an imported message.
const (
	toEveryone = `,"mentions_everyone":true` // only for admins
	withPoll   = `,"card":{"type":"poll","question":"Lunch?","options":["Yes","No"]}`
	toNothing  = `,"reply_to":99999`
	lostFile   = `,"media":["00000000-0000-4000-8000-000000000001"]`
)

// importLine is a message of a source. Its text is its position there, from 1.
type importLine struct{ from, more string }

// importScene is a group that ann owns. bob is a member, cem an admin, and zed a user who is no member.
type importScene struct {
	*server
	id string
}

func newImportScene(s *server) *importScene {
	x := &importScene{s, s.group("ann", "bob", "cem")}
	s.ask(s.as("zed"), "GET /profile", "").into(nil)
	x.admin("PUT /members/cem/role", `{"role":"admin"}`).into(nil)
	return x
}

func (x *importScene) admin(route, body string, headers ...string) reply {
	x.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	return x.ask(x.operator, method+" /admin/conversations/"+x.id+path, body, headers...)
}

// post imports the lines from an index on.
func (x *importScene) post(lines []importLine, from int, fields string, headers ...string) reply {
	x.t.Helper()
	var list []string
	for i := from; i < len(lines); i++ {
		list = append(list, fmt.Sprintf(`{"from":%q,"at":"2020-01-01T00:00:00Z","text":"%d"%s}`, lines[i].from, i+1, lines[i].more))
	}
	return x.admin("POST /messages", `{`+fields+`"partial":true,"messages":[`+strings.Join(list, ",")+`]}`, headers...)
}

// problems imports all lines with a key, and returns the names of the problems by position.
func (x *importScene) problems(lines []importLine) string {
	x.t.Helper()
	var out Outcomes
	x.post(lines, 0, "", "Idempotency-Key", "key").into(&out)
	names := map[int]string{}
	for i, m := range out.Messages {
		if m.Problem != nil {
			names[i+1] = m.Problem.Name
		}
	}
	return strings.TrimPrefix(fmt.Sprint(names), "map")
}

// stored returns the positions of the stored lines, and the conversation's last sequence.
func (x *importScene) stored() (positions []int, last uint64) {
	x.t.Helper()
	var page Messages
	x.admin("GET /messages?after=0&limit=200", "").into(&page)
	for _, m := range page.Messages {
		if n, err := strconv.Atoi(m.Text); err == nil {
			positions = append(positions, n)
		}
	}
	return positions, page.Last
}

// demoteCem may be called while a request is served.
func (x *importScene) demoteCem() {
	c, _ := parley.ParseConversationID(x.id)
	ann, _ := x.service.User(parley.DefaultTenant, "ann")
	cem, _ := x.service.User(parley.DefaultTenant, "cem")
	if err := x.service.SetRole(x.t.Context(), parley.Identity{User: ann}, c, cem, parley.RoleMember); err != nil {
		x.t.Error(err)
	}
}

func TestImportKeepsTheOrderOfAllAuthors(t *testing.T) {
	strict.Test(t)
	around := func(from, more string) []importLine {
		return []importLine{{from, ""}, {from, more}, {from, ""}, {"ann", ""}, {from, ""}, {"ann", ""}}
	}
	for _, c := range []struct {
		name             string
		prepare          func(x *importScene)
		lines            []importLine
		stored, problems string
		repeated         string // the problems of the repeat, if they differ
	}{
		{name: "mention", lines: around("bob", toEveryone), stored: "[1 3 4 5 6]", problems: "[2:not_allowed]"},
		{
			name:    "poll",
			prepare: func(x *importScene) { x.admin("PATCH /controls", `{"permissions":{"poll":"admin"}}`).into(nil) },
			lines:   around("bob", withPoll), stored: "[1 3 4 5 6]", problems: "[2:not_allowed]",
		},
		{
			name: "thread reply without the permission",
			prepare: func(x *importScene) {
				x.admin("PATCH /controls", `{"permissions":{"thread":"admin"}}`).into(nil)
				x.admin("POST /send", `{"from":"ann","text":"root"}`).into(nil)
			},
			lines: around("bob", `,"thread":4`), stored: "[1 3 4 5 6]", problems: "[2:not_allowed]",
		},
		{
			name:  "thread reply to a system message",
			lines: around("bob", `,"thread":1`), stored: "[1 3 4 5 6]", problems: "[2:bad_request]", repeated: "[2:too_late]",
		},
		{
			name:   "reply that counts a refused message",
			lines:  []importLine{{"zed", ""}, {"bob", `,"reply_to":3`}, {"bob", ""}, {"ann", ""}},
			stored: "[3 4]", problems: "[1:not_member 2:bad_request]",
		},
		{
			name:   "references past a refused message", // the first line would be message 3
			lines:  []importLine{{"zed", ""}, {"ann", ""}, {"ann", ""}, {"bob", `,"thread":4`}, {"bob", `,"reply_to":4`}},
			stored: "[2 3]", problems: "[1:not_member 4:bad_request 5:bad_request]",
		},
		{
			name: "references to and before a refused message",
			lines: []importLine{
				{"ann", ""}, {"nobody", ""}, {"ann", ""}, {"bob", `,"reply_to":3`}, {"bob", `,"thread":3`}, {"bob", `,"reply_to":4`},
			},
			stored: "[1 3 4 5]", problems: "[2:unknown_user 6:bad_request]",
		},
		{
			name:   "references in a batch without a refusal",
			lines:  []importLine{{"ann", ""}, {"ann", ""}, {"bob", `,"thread":3`}, {"bob", `,"reply_to":4`}},
			stored: "[1 2 3 4]", problems: "[]",
		},
		{
			name:   "reference past a refused thread reply",
			lines:  []importLine{{"bob", `,"thread":1`}, {"ann", ""}, {"ann", ""}, {"ann", `,"reply_to":4`}},
			stored: "[2 3]", problems: "[1:bad_request 4:bad_request]", repeated: "[1:too_late 4:bad_request]",
		},
		{
			name: "demotion during the write",
			prepare: func(x *importScene) {
				claims := 0
				x.claimed = func() {
					claims++
					if claims == 6 {
						x.demoteCem()
					}
				}
			},
			lines: around("cem", toEveryone), stored: "[1 4 6]", problems: "[2:not_allowed 3:too_late 5:too_late]",
		},
		{
			name: "followers on disk",
			prepare: func(x *importScene) {
				var room Inspected
				const body = `{"as":"ann","kind":"channel","title":"Room","controls":{"permissions":{"send":"member"}}}`
				x.ask(x.operator, "POST /admin/conversations", body).into(&room)
				x.id = room.ID
				x.admin("POST /members", `{"users":["bob","cem"]}`).into(nil)
				x.restart()
				x.ask(x.as("cem"), "GET /conversations/"+x.id, "").into(nil)
			},
			lines: []importLine{{"bob", ""}, {"cem", ""}, {"bob", ""}, {"cem", ""}}, stored: "[1 2 3 4]", problems: "[]",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			x := newImportScene(start(t, Options{}))
			if c.prepare != nil {
				c.prepare(x)
			}
			for _, attempt := range []string{"the import", "its repeat"} {
				problems := x.problems(c.lines)
				if stored, _ := x.stored(); fmt.Sprint(stored) != c.stored || problems != c.problems {
					t.Errorf("after %s: stored %v with the problems %s, want %s with %s", attempt, stored, problems, c.stored, c.problems)
				}
				c.problems = cmp.Or(c.repeated, c.problems)
			}
		})
	}
}

// The caller may never have seen the refusal, because the first response was lost.
func TestRepeatedImportStoresARefusedMessageOnlyInOrder(t *testing.T) {
	x := newImportScene(start(t, Options{}))
	lines := []importLine{{"zed", ""}, {"new", ""}, {"ann", ""}, {"zed", ""}}
	x.problems(lines)
	x.ask(x.as("new"), "GET /profile", "").into(nil)
	x.admin("POST /members", `{"users":["zed","new"]}`).into(nil)
	problems := x.problems(lines)
	if stored, _ := x.stored(); !slices.Equal(stored, []int{3, 4}) || problems != "[1:too_late 2:too_late]" {
		t.Errorf("stored %v with the problems %s", stored, problems)
	}
	x.post(lines[:1], 0, "", "Idempotency-Key", "another").into(nil)
	if stored, _ := x.stored(); !slices.Equal(stored, []int{3, 4, 1}) {
		t.Errorf("after a new request: stored %v", stored)
	}
}

func TestImportWithAUsedKeyStoresNothingTwice(t *testing.T) {
	strict.Test(t)
	line := func(from string, text int, more string) string {
		return fmt.Sprintf(`{"from":%q,"at":"2020-01-01T00:00:00Z","text":"%d"%s}`, from, text, more)
	}
	one, refused, three, four := line("ann", 1, ""), line("ann", 2, toNothing), line("ann", 3, ""), line("ann", 4, "")
	byBob := line("bob", 3, "")
	recreateBob := func(x *importScene) {
		x.ask(x.operator, "DELETE /admin/users/bob", "").into(nil)
		x.ask(x.operator, "POST /admin/users", `{"users":[{"user":"bob"}]}`).into(nil)
		x.admin("POST /members", `{"users":["bob"]}`).into(nil)
	}
	for name, c := range map[string]struct {
		first, second    []string
		between          func(*importScene)
		stored, outcomes string
	}{
		"left out":           {[]string{one, refused, three, four}, []string{one, three, four}, nil, "[1 3 4]", "[conflict]"},
		"with two authors":   {[]string{one, refused, byBob, four}, []string{one, byBob, four}, nil, "[1 3 4]", "[conflict]"},
		"first left out":     {[]string{refused, three}, []string{three}, nil, "[3]", "[conflict]"},
		"last corrected":     {[]string{one, refused}, []string{one, line("ann", 2, "")}, nil, "[1 2]", "[3 4]"},
		"nothing was stored": {[]string{refused}, []string{three, four}, nil, "[3 4]", "[3 4]"},
		"author recreated":   {[]string{one, byBob}, []string{one, byBob}, recreateBob, "[1 3]", "[3 unknown_user]"},
	} {
		t.Run(name, func(t *testing.T) {
			x := newImportScene(start(t, Options{}))
			post := func(lines []string) (outcomes []string) {
				var out Outcomes
				r := x.admin("POST /messages", `{"partial":true,"messages":[`+strings.Join(lines, ",")+`]}`, "Idempotency-Key", "key")
				if r.status == http.StatusConflict {
					return []string{"conflict"}
				}
				r.into(&out)
				for _, m := range out.Messages {
					if m.Problem != nil {
						outcomes = append(outcomes, m.Problem.Name)
					} else {
						outcomes = append(outcomes, fmt.Sprint(m.Seq))
					}
				}
				return outcomes
			}
			post(c.first)
			if c.between != nil {
				c.between(x)
			}
			outcomes := post(c.second)
			if stored, _ := x.stored(); fmt.Sprint(stored) != c.stored || fmt.Sprint(outcomes) != c.outcomes {
				t.Errorf("stored %v with the outcomes %v, want %s with %s", stored, outcomes, c.stored, c.outcomes)
			}
		})
	}
}

// importFaults delays messages, and cuts an import off wherever a failover can: before and after its keys are
// committed, and after its messages are.
type importFaults struct {
	Sessions
	keyStore

	mu     sync.Mutex // guards below
	random *rand.Rand
	left   int    // faults
	demote func() // nil once it was called, or if the run has no demotion
}

// strikes reports a fault once in n calls.
func (f *importFaults) strikes(n int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.left == 0 || f.random.IntN(n) != 0 {
		return false
	}
	f.left--
	return true
}

func (f *importFaults) install(s *server) {
	f.Sessions, f.keyStore = s.api.outboxes.sessions, s.api.outboxes.keys
	s.api.outboxes.sessions, s.api.outboxes.keys = f, f
}

func (f *importFaults) Claim(ctx context.Context, who parley.Identity, d *parley.Draft) error {
	switch {
	case f.strikes(30):
		return parley.Overloaded
	case f.strikes(60):
		return parley.Unavailable
	}
	return f.Sessions.Claim(ctx, who, d)
}

func (f *importFaults) put(all []*letter, now time.Time) error {
	if f.demote != nil && f.strikes(2) {
		f.demote()
		f.demote = nil
	}
	if f.strikes(8) {
		return parley.Unavailable
	}
	if err := f.keyStore.put(all, now); err != nil || !f.strikes(5) {
		return err
	}
	return parley.Unavailable
}

func (f *importFaults) forget(all []*letter, now time.Time) error {
	if f.strikes(5) {
		return parley.Unavailable
	}
	return f.keyStore.forget(all, now)
}

// randomHistory returns a source, and the positions that an import stores if cem stays an admin.
func randomHistory(r *rand.Rand) (lines []importLine, allowed []int) {
	for position := 1; position <= 40; position++ {
		l := importLine{from: []string{"ann", "bob", "bob", "cem", "cem", "zed"}[r.IntN(6)]}
		if r.IntN(3) == 0 {
			l.more = []string{toEveryone, toEveryone, toEveryone, withPoll, toNothing, lostFile}[r.IntN(6)]
		}
		lines = append(lines, l)
		if l.from != "zed" && l.more != toNothing && l.more != lostFile && l != (importLine{"bob", toEveryone}) {
			allowed = append(allowed, position)
		}
	}
	return lines, allowed
}

// finished reports whether the response to an import leaves nothing to retry.
func (x *importScene) finished(r reply) bool {
	x.t.Helper()
	var out Outcomes
	if r.status == http.StatusServiceUnavailable || r.status == http.StatusTooManyRequests {
		return false
	}
	if r.status != http.StatusOK || json.Unmarshal(r.body, &out) != nil {
		x.t.Fatalf("%s: %d %s", r.what, r.status, r.body)
	}
	return !slices.ContainsFunc(out.Messages, func(m Outcome) bool { return m.Problem != nil && parley.Code(m.Problem.Code).Retry() })
}

// attempt sends what a client sends after any failure: the same request with its key, or the lines after the last stored one.
func (x *importScene) attempt(lines []importLine, keyed bool) (finished bool) {
	x.t.Helper()
	if keyed {
		return x.finished(x.post(lines, 0, "", "Idempotency-Key", "key"))
	}
	stored, last := x.stored()
	next := slices.Max(append(stored, 0))
	return next == len(lines) || x.finished(x.post(lines, next, fmt.Sprintf(`"after":%d,`, last)))
}

func TestImportIsInOrderWhateverFails(t *testing.T) {
	first, last := testenv.Seeds(t, testenv.Size[uint64](8, 24, 500))
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { importWithFaults(t, seed) })
	}
}

func importWithFaults(t *testing.T, seed uint64) {
	defer strict.Check(t)
	keyed, demotes, clustered := seed&1 == 0, seed&2 == 0, seed&4 == 0
	s := start(t, Options{Rate: 1000, Burst: 1000})
	x := newImportScene(s)
	faults := &importFaults{random: rand.New(rand.NewPCG(seed, 0)), left: 12}
	if demotes {
		faults.demote = x.demoteCem
	}
	lines, allowed := randomHistory(faults.random)
	shared, _, err := openState("", shardtest.NewTable(), func() bool { return false })
	s.check(err)
	lead := func() {
		if clustered {
			s.check(s.api.outboxes.keys.close())
			s.api.outboxes.keys = shared
		}
		faults.install(s)
	}
	lead()
	for attempts := 0; !x.attempt(lines, keyed) || faults.strikes(2); attempts++ { // a response can be lost too
		if attempts > 12 {
			t.Fatal("the import does not finish after the last fault")
		}
		if demotes && attempts == 1 {
			x.admin("POST /members", `{"users":["zed"]}`).into(nil)
		}
		if faults.strikes(3) {
			s.restart()
			lead()
		}
	}
	stored, _ := x.stored()
	if !slices.IsSorted(stored) || len(slices.Compact(slices.Clone(stored))) != len(stored) {
		t.Fatalf("stored %v of %v", stored, lines)
	}
	if demotes { // any of cem's messages may be refused, and any of zed's stored
		changed := func(position int) bool { return lines[position-1].from == "cem" || lines[position-1].from == "zed" }
		stored, allowed = slices.DeleteFunc(stored, changed), slices.DeleteFunc(allowed, changed)
	}
	if !slices.Equal(stored, allowed) {
		t.Errorf("stored %v, want %v of %v", stored, allowed, lines)
	}
}
