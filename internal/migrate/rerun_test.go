package migrate_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/parleychat/parley/clients/server/admin"
)

func testOvertaking(t *testing.T, to *target) {
	const members = `{"user":"ann","role":"admin"},"bob"`
	to.migrate(t, group(t, members))
	allow := func(role string) {
		permissions := admin.SetControlsRequestPermissions{Thread: role}
		check(t, to.api.SetControls(t.Context(), to.group(t).ID, admin.SetControlsRequest{Permissions: &permissions}))
	}
	files := group(t, members, line(1, "bob", "a", ""), line(2, "ann", "b", `,"thread":1`), line(3, "bob", "c", `,"thread":1`),
		line(4, "ann", "d", ""), line(5, "ann", "e", ""))
	allow("admin")
	to.failing(t, files)
	to.wantTexts(t, "ann", "a,b")
	allow("member")
	to.migrate(t, files)
	to.wantTexts(t, "ann", "a,b,c,d,e")
}

func (s *target) migrateFrom(t *testing.T, format string, files tree) {
	t.Helper()
	o := s.options(files.write(t))
	o.Format = format
	if report, err := run(t, o); err != nil || report.Failed > 0 {
		t.Fatal(report, err)
	}
}

func streamChannel(id, fields, member string, messages ...string) tree {
	return tree{"e.json": fmt.Sprintf(`{"channel":{"cid":%q%s},"members":[{"user_id":"ann"},{"user_id":%q}],"messages":[%s]}`,
		id, fields, member, strings.Join(messages, ","))}
}

func streamLine(second int, from, text, more string) string {
	return fmt.Sprintf(`{"id":%q,"text":%[1]q,"user_id":%q,"created_at":%d%s}`, text, from, 1700000000+second, more)
}

func testMarked(t *testing.T, to *target) {
	messages := func(deleted, hidden string) []string {
		return []string{
			streamLine(1, "ann", "root", deleted), streamLine(1, "ann", "twin", ""), streamLine(2, "bob", "hidden", hidden),
			streamLine(3, "ann", "reply", `,"parent_id":"root"`), streamLine(4, "ann", "last", deleted),
		}
	}
	to.migrateFrom(t, "stream", streamChannel(t.Name(), "", "bob", append(messages("", ""), streamLine(1, "bob", "absent", ""))...))
	later := messages(`,"type":"deleted"`, `,"shadowed":true`)
	to.migrateFrom(t, "stream", streamChannel(t.Name(), "", "cat", later...))
	to.wantTexts(t, "bob", ",twin,absent,,reply,")
	later = append(later, streamLine(5, "ann", "new", `,"parent_id":"root"`))
	for range 2 {
		to.migrateFrom(t, "stream", streamChannel(t.Name(), "", "cat", later...))
		to.wantTexts(t, "cat", ",twin,absent,,reply,,new")
	}
}

func testTombstones(t *testing.T, to *target) {
	t.Run("slack", func(t *testing.T) {
		files := tree{"users.json": `[{"id":"ann"}]`, "channels.json": fmt.Sprintf(`[{"id":%q,"name":"c","members":["ann"]}]`, t.Name())}
		for _, day := range []string{
			`[{"ts":"1700000001","user":"ann","text":"a"},{"ts":"1700000002","user":"ann","text":"b"},{"ts":"1700000003","user":"ann","text":"c"}]`,
			`[{"ts":"1700000001","subtype":"tombstone"},{"ts":"1700000003","subtype":"message_deleted","deleted_ts":"1700000002"}]`,
		} {
			to.migrateFrom(t, "slack", files.with("c/2023-11-14.json", day))
		}
		to.wantTexts(t, "ann", ",,c")
		group := to.group(t)
		for _, m := range admin.Must(to.api.InspectMessages(t.Context(), group.ID, admin.InspectMessagesQuery{})).Messages {
			equal(t, m.Moderated, false)
		}
	})
	t.Run("sendbird", func(t *testing.T) {
		for i, want := range []string{"a", ""} {
			to.migrateFrom(t, "sendbird", tree{"e.json": fmt.Sprintf(`{"channel":{"channel_url":%q,"members":[{"user_id":"ann"}]},"messages":[
				{"message_id":1,"channel_url":%[1]q,"created_at":1700000001000,"user":{"user_id":"ann"},"message":"a","is_removed":%t}]}`,
				t.Name(), i == 1)})
			to.wantTexts(t, "ann", want)
		}
	})
}

func testDeletedChannel(t *testing.T, to *target) {
	const deleted = `,"deleted_at":1700000009`
	for _, fields := range []string{deleted, "", deleted, deleted} {
		for _, id := range []string{t.Name(), "messaging:!members-deleted"} {
			to.migrateFrom(t, "stream", streamChannel(id, fields, "dee", streamLine(1, "ann", "a", "")))
		}
	}
	list := admin.Must(to.api.InspectList(t.Context(), "dee", admin.InspectListQuery{})).Conversations
	for _, c := range list {
		if m := to.visible(t, "dee", c.ID); len(m) != 1 || !m[0].Deleted {
			t.Error(jsonLines(m...))
		}
	}
	if controls := to.group(t).Controls; len(list) != 2 || controls == nil || !controls.Frozen {
		t.Error(jsonLines(list...))
	}
}

func testConvertedMarks(t *testing.T, to *target) {
	for _, step := range []struct{ channel, message, want string }{
		{"", "", "a,b,c"}, {"", `,"type":"deleted"`, "a,,c"}, {`,"truncated_at":1700000002`, "", ",,c"}, {`,"disabled":true`, "", ",,"},
	} {
		messages := []string{streamLine(1, "ann", "a", ""), streamLine(2, "ann", "b", step.message), streamLine(3, "ann", "c", "")}
		if step.channel != "" {
			messages = nil
		}
		_, converted, err := convert(t, "stream", streamChannel(t.Name(), step.channel, "bob", messages...).write(t), "")
		check(t, err)
		to.migrate(t, converted)
		to.wantTexts(t, "bob", step.want)
	}
}

func testMismatches(t *testing.T, to *target) {
	a, other := line(1, "ann", "a", ""), line(5, "ann", "other", "")
	to.migrate(t, group(t, `"ann","bob"`, a, line(2, "bob", "b", "")))
	titled := func(title string, files tree) tree {
		return files.with("conversations.jsonl", strings.Replace(files["conversations.jsonl"], `"Group"`, title, 1))
	}
	for problem, files := range map[string]tree{
		"other members":            group(t, `"ann","cat"`, other),
		"another title":            titled(`"Other","truncated_at":1700000004`, group(t, `"ann","bob"`, other)),
		"restore the user map":     group(t, `"ann","cat"`, a, line(2, "cat", "b", "")),
		"only some of the members": titled(`"Group","frozen":true`, group(t, "", a, line(2, "bob", "b", ""), other)),
	} {
		if report := to.failing(t, files); !strings.Contains(report, problem) || strings.Contains(report, "missing from") {
			t.Error(problem, report)
		}
		to.wantTexts(t, "ann", "a,b")
		to.wantTexts(t, "cat", "")
	}
}

func testLateReply(t *testing.T, to *target) {
	a := line(2, "ann", "a", "")
	to.migrate(t, group(t, `"ann"`, a))
	to.migrate(t, group(t, `"ann",{"user":"bob","history_from":1700000001}`, a, line(3, "bob", "b", `,"thread":2`)))
	to.wantTexts(t, "ann", "a,b")
}

func testPair(t *testing.T, to *target) {
	files := tree{
		"users.jsonl": `{"id":"pam"} {"id":"pat"}`, "a": line(1, "pam", "a", "") + line(3, "pam", "c", ""), "b": line(2, "pam", "b", ""),
	}
	for _, id := range []string{"a", "b"} {
		files["conversations.jsonl"] += fmt.Sprintf(`{"id":"pair-%s","kind":"direct","members":["pam","pat"],"messages":%[1]q}`, id)
	}
	to.migrate(t, files)
	contains(t, to.migrate(t, files.with("a", line(3, "pam", "c", "")+line(4, "pam", "d", ""))).String(), "1 new, 2 already")
}

func testExposed(t *testing.T, to *target) {
	a, b, c := line(1, "ann", "a", ""), line(2, "ann", "b", ""), line(3, "ann", "c", "")
	to.migrate(t, group(t, `"ann","bob"`, a))
	to.migrate(t, group(t, `"ann","bob","cat"`, a))
	const members = `"ann",{"user":"bob","history_from":1700000003},{"user":"cat","history_from":1700000003}`
	contains(t, to.migrate(t, group(t, members, a, b, c)).String(), "2  keeps messages", "delete each listed conversation")
	files := group(t, members, c) // an export can omit what is hidden
	contains(t, to.migrate(t, files).String(), "has since hidden", `"bob" reads conversation `+to.group(t).ID+" up to message 2")

	check(t, to.api.DeleteConversation(t.Context(), to.group(t).ID))
	for range 2 {
		if report := to.migrate(t, group(t, members, a, b, c)).String(); strings.Contains(report, "hidden") {
			t.Error(report)
		}
	}
	to.wantTexts(t, "ann", "a,b,c")
	to.wantTexts(t, "bob", "c")
}

func testExposedPair(t *testing.T, to *target) {
	load := func(member string) string {
		return to.migrate(t, tree{
			"users.jsonl": `{"id":"eda"} {"id":"eli"}`, "m": line(1, "eda", "a", "") + line(2, "eda", "b", ""),
			"conversations.jsonl": fmt.Sprintf(`{"id":%q,"kind":"direct","members":["eda",%s],"messages":"m"}`, t.Name(), member),
		}).String()
	}
	load(`"eli"`)
	direct := admin.Must(to.api.InspectList(t.Context(), "eli", admin.InspectListQuery{})).Conversations[0].ID
	const limited = `{"user":"eli","history_from":1700000002}`
	contains(t, load(limited), "has since hidden", `"eli" reads conversation `+direct)
	check(t, to.api.DeleteConversation(t.Context(), direct))
	if report := load(limited); strings.Contains(report, "hidden") {
		t.Error(report)
	}
	to.wantTexts(t, "eli", "b")
}
