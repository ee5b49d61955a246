package migrate_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/test/server"
)

// workspace returns a Slack export with one public channel, whose ID is the test's name, and a user map.
func workspace(t *testing.T, users, members, userMap string, messages ...string) tree {
	return tree{
		"e/users.json": "[" + users + "]", "users.csv": "source,subject\n" + userMap,
		"e/channels.json":     fmt.Sprintf(`[{"id":%q,"name":"c","members":[%s]}]`, t.Name(), members),
		"e/c/2023-11-14.json": "[" + strings.Join(messages, ",\n") + "]",
	}
}

func slackLine(second int, user, text, more string) string {
	return fmt.Sprintf(`{"ts":"%d","user":%q,"text":%q%s}`, 1700000000+second, user, text, more)
}

// cli runs the command on the directory "e" of files, and returns its output and its error as text.
func (s *target) cli(t *testing.T, format string, files tree, flags ...string) string {
	t.Helper()
	dir := files.write(t)
	args := []string{"admin", "migrate", "--from", format, dir + "/e", "--url", s.URL(), "--key", s.key}
	if files["users.csv"] != "" {
		args = append(args, "--users", dir+"/users.csv")
	}
	out, err := server.Run(t.Context(), append(args, flags...)...)
	if err != nil {
		return fmt.Sprint(out, "\nERROR ", err)
	}
	return out
}

// succeeds is cli for a run in which nothing fails.
func (s *target) succeeds(t *testing.T, format string, files tree, flags ...string) string {
	t.Helper()
	out := s.cli(t, format, files, flags...)
	if strings.Contains(out, "ERROR") {
		t.Fatal(out)
	}
	return out
}

// list returns the kind and the texts of each conversation of a user.
func (s *target) list(t *testing.T, user string) (all string) {
	for _, c := range admin.Must(s.api.InspectList(t.Context(), user, admin.InspectListQuery{})).Conversations {
		all += c.Kind + ":"
		for _, m := range s.visible(t, user, c.ID) {
			all += m.Text + m.Caption + ","
		}
	}
	return all
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func eachCase(t *testing.T, cases map[string]func(*testing.T, *target)) {
	eachLayout(t, func(t *testing.T, to *target) {
		for name, test := range cases {
			t.Run(name, func(t *testing.T) { test(t, to) })
		}
	})
}

func TestAccess(t *testing.T) {
	eachCase(t, map[string]func(*testing.T, *target){
		"leaver": testLeaver, "leaver without address": testLeaverWithoutAddress, "reused address": testReusedAddress,
		"guests": testGuests, "open channels": testOpenChannels, "growth": testGrowth,
		"direct without address": testDirectWithoutAddress, "converted leaver": testConvertedLeaver,
	})
}

func testLeaver(t *testing.T, to *target) {
	load := func(deleted bool) {
		users := fmt.Sprintf(`{"id":"A1"},{"id":"A2","name":"Bob","deleted":%t,"profile":{"email":"bob@example.com"}}`, deleted)
		to.succeeds(t, "slack", workspace(t, users, `"A1","A2"`, "A1,a-ann\nbob@example.com,a-bob", slackLine(1, "A2", "a", "")).
			with("e/dms.json", `[{"id":"DA","members":["A1","A2"]}]`).with("e/DA/2023-11-14.json", "["+slackLine(2, "A2", "b", "")+"]"))
	}
	load(false)
	load(true)
	equal(t, to.list(t, "a-ann"), "group:a,direct:b,")
	equal(t, to.list(t, "a-bob"), "direct:b,")
}

func testLeaverWithoutAddress(t *testing.T, to *target) {
	files := func(fields string) tree {
		return workspace(t, `{"id":"B1"},{"id":"B2",`+fields+"}", `"B1","B2"`, "B1,b-ann\nb@example.com,b-bob", slackLine(1, "B2", "a", ""))
	}
	to.succeeds(t, "slack", files(`"profile":{"email":"b@example.com"}`))
	contains(t, to.cli(t, "slack", files(`"deleted":true`)), "ERROR", "a row for that user's ID")
	equal(t, to.list(t, "b-bob"), "")
}

func testDirectWithoutAddress(t *testing.T, to *target) {
	files := func(fields, row string) tree {
		return workspace(t, `{"id":"H1"},{"id":"H2",`+fields+`},{"id":"H3","deleted":true}`, "", "H1,h-ann\nh@example.com,h-bob\nx,h-none\n"+row).
			with("e/dms.json", `[{"id":"DH","members":["H1","H2"]},{"id":"DI","members":["H1","H3"]}]`).
			with("e/DH/2023-11-14.json", "["+slackLine(1, "H2", "a", "")+"]").with("e/DI/2023-11-14.json", "["+slackLine(2, "H1", "b", "")+"]")
	}
	to.succeeds(t, "slack", files(`"profile":{"email":"h@example.com"}`, ""))
	contains(t, to.cli(t, "slack", files(`"deleted":true`, "")), "ERROR", `add a row for the ID "H2"`)
	to.succeeds(t, "slack", files(`"deleted":true`, "H2,h-bob"))
	equal(t, to.list(t, "h-ann"), "direct:b,direct:a,")
}

func testConvertedLeaver(t *testing.T, to *target) {
	const gone = `{"id":"J1","deleted":true,"profile":{"email":"j@example.com"}}`
	contains(t, to.converted(t, workspace(t, gone, "", "j@example.com,j-new", slackLine(1, "J1", "a", ""))), `"from":"slack:J1"`)
}

func testReusedAddress(t *testing.T, to *target) {
	load := func(users string) string {
		return to.cli(t, "slack", workspace(t, users, "", "c@example.com,c-new\nd@example.com,d-new", slackLine(1, "C1", "a", "")))
	}
	const gone = `{"id":"C1","deleted":true,"profile":{"email":"c@example.com"}}`
	for range 2 { // the address's new owner signs in between the runs
		contains(t, load(gone), "named slack:ID")
		check(t, to.api.ImportUsers(t.Context(), admin.ImportUsersRequest{Users: []admin.NewUser{{User: "c-new"}, {User: "d-new"}}}))
	}
	const named = `{"id":"C1","deleted":true},{"id":"D0","name":"Dee","deleted":true,"profile":{"email":"d@example.com"}}`
	equal(t, strings.Contains(load(named), "keeps the subject"), false) // its new owner has signed in before the first run
	const address = `"profile":{"email":"d@example.com"}}`
	contains(t, load(gone+`,{"id":"D1","deleted":true,`+address+`,{"id":"D2",`+address), "nothing was stored", "the ID of each")
}

// crowd returns the users, the member list and the map of n people.
func crowd(n int) (users, members, userMap string) {
	for i := range n {
		users, members = users+fmt.Sprintf(`,{"id":"M%d"}`, i), members+fmt.Sprintf(`,"M%d"`, i)
		userMap += fmt.Sprintf("M%d,m%[1]d\n", i)
	}
	return users[1:], members[1:], userMap + "G,guest\n"
}

func testGuests(t *testing.T, to *target) {
	users, members, userMap := crowd(501)
	for name, c := range map[string]struct{ user, author string }{
		"none": {"", "M0"}, "one channel": {`,{"id":"G","is_ultra_restricted":true}`, "M0"},
		"several":  {`,{"id":"G","is_restricted":true}`, "M0"},
		"stranger": {`,{"id":"G","is_stranger":true}`, "M0"}, "unlisted": {"", "G"},
	} {
		dir := t.TempDir()
		report := to.succeeds(t, "slack", workspace(t, users+c.user, members, userMap, slackLine(1, c.author, "a", "")), "--convert", dir)
		if public := strings.Contains(readFile(t, dir+"/conversations.jsonl"), `"public":true`); public != (name == "none") {
			t.Errorf("%s: public is %t", name, public)
		}
		equal(t, strings.Contains(report, "stays private"), name != "none")
	}
	for _, guest := range []bool{false, true} {
		to.succeeds(t, "parley", tree{
			"e/users.jsonl":         fmt.Sprintf(`{"id":"g","guest":%t}`, guest),
			"e/conversations.jsonl": fmt.Sprintf(`{"id":%q,"kind":"room","public":true,"members":[]}`, t.Name()),
		})
		equal(t, to.group(t).Controls.Public, !guest)
	}
}

func testOpenChannels(t *testing.T, to *target) {
	const users = `{"id":"E1"},{"id":"E2"},{"id":"E3","is_restricted":true},{"id":"E4","deleted":true}`
	files := workspace(t, users, "", "E1,e1\nE2,e2\nE3,e3\nE4,e4", slackLine(1, "E1", "a", "")).
		with("e/channels.json", fmt.Sprintf(`[{"id":%q,"name":"c","is_archived":true}]`, t.Name())).
		with("e/groups.json", `[{"id":"GE","name":"g","members":["E1"]}]`)
	contains(t, to.succeeds(t, "slack", files), "--open-channels")
	to.succeeds(t, "slack", files, "--open-channels")
	for user, want := range map[string]string{"e2": "group:a,", "e3": "", "e4": ""} {
		equal(t, to.list(t, user), want)
	}
	many, _, userMap := crowd(501)
	for guest, want := range map[string]string{"": `"public":true`, `,{"id":"G","is_restricted":true}`: `"m500"`} {
		dir := t.TempDir()
		to.succeeds(t, "slack", workspace(t, many+guest, `"M0"`, userMap), "--open-channels", "--convert", dir)
		got := readFile(t, dir+"/conversations.jsonl")
		contains(t, got, `"kind":"room"`, want)
		equal(t, strings.Contains(got, `"public"`), guest == "")
		equal(t, strings.Contains(got, "guest"), false)
	}
}

func testGrowth(t *testing.T, to *target) {
	users, members, userMap := crowd(501)
	files := func(members string) tree {
		return workspace(t, users+`,{"id":"G"}`, members, userMap, slackLine(1, "M0", "a", ""))
	}
	to.succeeds(t, "slack", files(`"M0","G"`))
	contains(t, to.cli(t, "slack", files(members)), "ERROR", "delete the conversation in Parley")
	equal(t, to.list(t, "guest"), "")
	contains(t, to.cli(t, "slack", files(`"M0"`), "--rooms", "typo"), "nothing was stored", `"typo"`)
	check(t, to.api.DeleteConversation(t.Context(), to.group(t).ID))
	to.succeeds(t, "slack", files(`"M0"`), "--rooms", "c")
	equal(t, to.group(t).Kind, "channel")
}

func readFile(t *testing.T, path string) string {
	content, err := os.ReadFile(path)
	check(t, err)
	return string(content)
}
