package migrate_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/test/server"
)

// asUser sends a request with a user's token to a path below the test's group.
func (s *target) asUser(t *testing.T, user, method, path, body string) {
	t.Helper()
	token := admin.Must(s.api.CreateToken(t.Context(), admin.CreateTokenRequest{User: user})).Token
	url := s.URL() + "/v1/conversations/" + s.group(t).ID + path
	check(t, server.Request(t.Context(), server.Web, method, url, token, body, new(strings.Builder)))
}

// shown describes the messages of the test's group: text, files, the second of an edit, reactions and the pin.
func (s *target) shown(t *testing.T) string {
	var all []string
	for _, m := range s.visible(t, "ann", s.group(t).ID) {
		text := m.Text + m.Caption
		if len(text) > 1000 {
			text = fmt.Sprint(text[:1], "×", len(text))
		}
		text += strings.Repeat("+file", len(m.Files))
		if second := m.Edited.Unix() - 1700000000; second > 1000 {
			text += "@now"
		} else if second > 0 {
			text += fmt.Sprint("@", second)
		}
		for _, r := range m.Reactions {
			text += fmt.Sprint(" ", r.Emoji, r.Users)
		}
		if m.Pinned {
			text += " pinned"
		}
		all = append(all, text)
	}
	return strings.Join(all, ",")
}

// exportOf returns an export with the test's group of ann and bob.
func exportOf(t *testing.T, format, fields string, messages []string) tree {
	list := strings.Join(messages, ",")
	switch format {
	case "slack":
		return workspace(t, `{"id":"ann","name":"Ann"},{"id":"bob","name":"Bob"}`, `"ann","bob"`, "ann,ann\nbob,bob", messages...)
	case "stream":
		return tree{"e/e.json": streamChannel(t.Name(), fields, "bob", messages...)["e.json"]}
	case "sendbird":
		return tree{"e/e.json": fmt.Sprintf(`{"channel":{"channel_url":%q,"members":[{"user_id":"ann"},{"user_id":"bob"}]},"messages":[%s]}`,
			t.Name(), strings.ReplaceAll(list, `{"message_id`, `{"channel_url":"`+t.Name()+`","message_id`))}
	}
	files := group(t, `"ann","bob"`, messages...).with("f", "content")
	files["conversations.jsonl"] = strings.Replace(files["conversations.jsonl"], `"Group"`, `"Group"`+fields, 1)
	return files.each(func(name, content string) (string, string) { return "e/" + name, content })
}

// lastRun is a case of changes between runs.
type lastRun struct {
	name, format, fields string
	exports              [][]string
	inParley             func(*testing.T, *target) // before the last export
	want, listed         string
	fails                bool
}

func editedAt(second int) string { return fmt.Sprintf(`,"edited_at":%d`, 1700000000+second) }

func deletionCases() []lastRun {
	a, b := slackLine(1, "ann", "a", ""), slackLine(2, "bob", "b", "")
	logged := slackLine(9, "ann", "", `,"subtype":"message_deleted","original_ts":"1700000001","previous":{"text":"a"}`)
	root := slackLine(9, "", "", `,"subtype":"message_changed","message":{"subtype":"tombstone","ts":"1700000001"}`)
	next := line(2, "bob", "b", "")
	const gone = "now deleted"
	return []lastRun{
		{name: "logged deletion", format: "slack", exports: [][]string{{a, b}, {b, logged}}, want: ",b", listed: gone},
		{name: "logged deletion beside its message", format: "slack", exports: [][]string{{a, b}, {a, b, logged}}, want: ",b", listed: gone},
		{name: "logged deletion of a root", format: "slack", exports: [][]string{{a, b}, {b, root}}, want: ",b", listed: gone},
		{name: "edit that leaves nothing", want: ",b", listed: gone, exports: [][]string{
			{line(1, "ann", "a", ""), next}, {line(1, "ann", "", editedAt(5)), next},
		}},
		{
			name: "deletion on hold", want: "a,b", listed: "still readable in Parley", fails: true,
			exports: [][]string{{line(1, "ann", "a", ""), next}, {line(1, "ann", "", `,"deleted":true`), next}},
			inParley: func(t *testing.T, to *target) {
				check(t, admin.New(to.URL(), to.newKey(t, "holds,read")).SetHold(t.Context(), to.group(t).ID))
			},
		},
	}
}

func editCases() []lastRun {
	one := func(text, more string) []string { return []string{line(1, "ann", text, more)} }
	slack := func(text, more string) []string { return []string{slackLine(1, "ann", text, more)} }
	const edited, file, kept = "now edited", `,"files":[{"path":"f"}]`, "was edited in Parley"
	x, y, later := strings.Repeat("x", 60<<10), strings.Repeat("y", 60<<10), line(2, "bob", "z", "")
	logged := slackLine(7, "ann", "b", `,"subtype":"message_changed","original_ts":"1700000001","previous":{"text":"a"}`)
	byBackend := func(t *testing.T, to *target) {
		check(t, to.api.EditAnyMessage(t.Context(), to.group(t).ID, 2, admin.EditAnyMessageRequest{Text: new("here")}))
	}
	byAuthor := func(t *testing.T, to *target) {
		to.asUser(t, "ann", http.MethodPatch, "/messages/2", `{"text":"here"}`)
	}
	return []lastRun{
		{name: "mark in a first run", exports: [][]string{one("a", editedAt(5))}, want: "a@5"},
		{name: "mark in a later run", exports: [][]string{one("a", ""), one("a", editedAt(5))}, want: "a@5"},
		{name: "edit without a time", exports: [][]string{one("a", ""), one("b", "")}, want: "b@now", listed: edited},
		{name: "second edit", exports: [][]string{one("a", ""), one("b", editedAt(5)), one("c", editedAt(6))}, want: "c@6", listed: edited},
		{name: "edit undone", exports: [][]string{one("a", ""), one("b", editedAt(5)), one("a", editedAt(6))}, want: "a@6", listed: edited},
		{name: "edit when frozen", fields: `,"frozen":true`, exports: [][]string{one("a", ""), one("b", editedAt(5))}, want: "b@5"},
		{name: "edit in a room", fields: `,"kind":"room"`, exports: [][]string{one("a", ""), one("b", editedAt(5))}, want: "b@5"},
		{name: "shorter caption", exports: [][]string{one("ab", file), one("a", file+editedAt(5))}, want: "a+file@5", listed: edited},
		{name: "removed caption", exports: [][]string{one("a", file), one("", file+editedAt(5))}, want: "+file@5", listed: edited},
		{name: "note of a missing file", want: "b\n[Missing file: g]@5", exports: [][]string{
			one("a", `,"files":[{"name":"g"}]`), one("b", `,"files":[{"name":"g"}]`+editedAt(5)),
		}},
		{name: "removed file", exports: [][]string{one("a", file), one("a", "")}, want: "a+file", listed: "has other files"},
		{name: "metadata", exports: [][]string{one("a", ""), one("a", `,"metadata":{"n":1}`)}, want: "a", listed: "has other metadata"},
		{name: "split", exports: [][]string{one(x+"a", ""), one(y+"b", editedAt(5))}, want: "y×61440@5,b@now"},
		{name: "split shortened", exports: [][]string{one(x+y+"a", ""), one("b", editedAt(5))}, want: "b@5,,", listed: "has shortened"},
		{
			name: "split extended", exports: [][]string{append(one("a", ""), later), append(one(x+"b", editedAt(5)), later)},
			want: "x×61440@5,z", listed: "needs more parts", fails: true,
		},
		{name: "two with one time", want: "a+file,b+file", listed: "the same author and time", exports: [][]string{
			{line(1, "ann", "a", file), strings.Replace(line(1, "ann", "b", file), `"id":1`, `"id":2`, 1)}, one("b", file),
		}},
		{name: "author's edit", exports: [][]string{one("a", ""), one("b", editedAt(5))}, inParley: byAuthor, want: "here@now", listed: kept},
		{name: "backend's edit", exports: [][]string{one("a", editedAt(5)), one("b", "")}, inParley: byBackend, want: "here@now", listed: kept},
		{name: "edited only in Parley", exports: [][]string{one("a", ""), one("a", "")}, inParley: byBackend, want: "here@now", listed: kept},
		{name: "other mention", format: "slack", want: "@Bob@5", exports: [][]string{
			slack("<@ann>", ""), slack("<@bob>", `,"edited":{"ts":"1700000005"}`),
		}},
		{name: "logged edit", format: "slack", exports: [][]string{slack("a", ""), append(slack("a", ""), logged)}, want: "b@7"},
		{name: "sendbird", format: "sendbird", want: "b@5", exports: [][]string{
			{sendbirdLine(1, "ann", "a", `,"updated_at":0`)}, {sendbirdLine(1, "ann", "b", `,"updated_at":1700000005000`)},
		}},
		{name: "stream", format: "stream", want: "b@5", exports: [][]string{
			{streamLine(1, "ann", "a", "")}, {streamLine(1, "ann", "b", `,"message_text_updated_at":1700000005`)},
		}},
	}
}

func reactionCases() []lastRun {
	with := func(more string) []string { return []string{line(1, "ann", "a", more)} }
	const up, down, pinned = `,"reactions":[{"user":"bob","emoji":"up"}]`, `,"reactions":[{"user":"bob","emoji":"down"}]`, `,"pinned":true`
	reacts := func(t *testing.T, to *target) {
		check(t, to.api.ReactAs(t.Context(), to.group(t).ID, 2, "bob", admin.ReactAsRequest{Emoji: "here"}))
	}
	pins := func(t *testing.T, to *target) {
		permissions := admin.SetControlsRequestPermissions{Pin: "member"}
		check(t, to.api.SetControls(t.Context(), to.group(t).ID, admin.SetControlsRequest{Permissions: &permissions}))
		to.asUser(t, "ann", http.MethodPut, "/messages/2/pin", "")
	}
	counted := func(users string) []string {
		return []string{slackLine(1, "ann", "a", `,"reactions":[{"name":"up1","count":2,"users":[`+users+`]}]`)}
	}
	return []lastRun{
		{name: "removed reaction", exports: [][]string{with(up), with("")}, want: "a", listed: "now removed"},
		{name: "replaced reaction", exports: [][]string{with(up), with(down)}, want: "a down[bob]"},
		{name: "other user's reaction", exports: [][]string{with(up), with(strings.Replace(up, "bob", "ann", 1))}, want: "a up[ann]"},
		{name: "reaction when frozen", fields: `,"frozen":true`, exports: [][]string{with(up), with("")}, want: "a"},
		{name: "reaction in a room", fields: `,"kind":"room"`, exports: [][]string{with(up), with("")}, want: "a up[]", listed: "stays"},
		{name: "reaction in Parley", exports: [][]string{with(""), with("")}, inParley: reacts, want: "a here[bob]", listed: "stays"},
		{name: "replaced in Parley", exports: [][]string{with(up), with(down)}, inParley: reacts, want: "a here[bob]", listed: "not imported"},
		{name: "reaction only counted", format: "slack", exports: [][]string{counted(`"ann","bob"`), counted(`"ann"`)}, want: "a :up1:[ann bob]"},
		{name: "removed pin", exports: [][]string{with(pinned), with("")}, want: "a", listed: "now unpinned"},
		{name: "pin when frozen", fields: `,"frozen":true`, exports: [][]string{with(pinned), with("")}, want: "a"},
		{name: "pin in a room", fields: `,"kind":"room"`, exports: [][]string{with(pinned), with("")}, want: "a"},
		{name: "pin in Parley", exports: [][]string{with(""), with("")}, inParley: pins, want: "a pinned", listed: "pinned in Parley: stays"},
	}
}

func (c lastRun) run(t *testing.T, to *target) {
	if c.format == "" {
		c.format = "parley"
	}
	last := len(c.exports) - 1
	for _, messages := range c.exports[:last] {
		to.succeeds(t, c.format, exportOf(t, c.format, c.fields, messages))
	}
	if c.inParley != nil {
		c.inParley(t, to)
	}
	files := exportOf(t, c.format, c.fields, c.exports[last])
	report := to.cli(t, c.format, files)
	contains(t, report, c.listed)
	equal(t, strings.Contains(report, "ERROR"), c.fails)
	equal(t, to.shown(t), c.want)
	if t.Failed() {
		t.Fatal(report)
	}
	version := to.group(t).Version
	equal(t, strings.Contains(to.cli(t, c.format, files, "--progress-file", "none"), "ERROR"), c.fails)
	equal(t, to.group(t).Version, version)
}

func TestLastRun(t *testing.T) {
	eachLayout(t, func(t *testing.T, to *target) {
		for _, cases := range [][]lastRun{deletionCases(), editCases(), reactionCases()} {
			for _, c := range cases {
				t.Run(c.name, func(t *testing.T) { c.run(t, to) })
			}
		}
		if strings.HasSuffix(t.Name(), "standalone") { // the verifier replays the imported edits and reactions
			check(t, to.Stop())
			admin.Must(server.Run(t.Context(), "verify", to.Data))
		}
	})
}

func TestEditLimit(t *testing.T) {
	t.Parallel()
	to := start(t, 0)
	first := line(1, "ann", "a", "")
	to.succeeds(t, "parley", exportOf(t, "parley", "", []string{first}))
	const editsMax, batch = 4096, 128
	for i := 0; i < editsMax; i += batch {
		var request admin.ImportChangesRequest
		for n := range batch {
			edit := admin.ImportedChange{Type: "edit", Seq: 2, At: time.Unix(1700000005, 0), Text: new(fmt.Sprint(i + n))}
			request.Changes = append(request.Changes, edit)
		}
		equal(t, len(admin.Must(to.api.ImportChanges(t.Context(), to.group(t).ID, request)).Refused), 0)
	}
	files := exportOf(t, "parley", "", []string{line(1, "ann", "b", editedAt(6)), line(2, "bob", "c", "")})
	for range 2 {
		contains(t, to.cli(t, "parley", files), "ERROR", "edit limit reached")
		equal(t, to.shown(t), "4095@5,c")
	}
	to.succeeds(t, "parley", files, "--skip-failed-messages")
}
