package migrate_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/parleychat/parley/clients/server/admin"
)

func TestWords(t *testing.T) {
	eachCase(t, map[string]func(*testing.T, *target){
		"third author": testThirdAuthor, "blocks": testBlocks, "previews": testPreviews, "first mapping": testFirstMapping,
	})
}

func sendbirdPair(id string, messages ...string) tree {
	return tree{"e/e.json": fmt.Sprintf(`{"channel":{"channel_url":%q,"is_distinct":true,
		"members":[{"user_id":"%[1]s1"},{"user_id":"%[1]s2"}]},
		"messages":[%s]}`, id, strings.ReplaceAll(strings.Join(messages, ","), "{\"message_id", `{"channel_url":"`+id+`","message_id`))}
}

func sendbirdLine(second int, user, text, more string) string {
	return fmt.Sprintf(`{"message_id":%d,"created_at":%d000,"user":{"user_id":%q},"message":%q%s}`,
		second, 1700000000+second, user, text, more)
}

func testThirdAuthor(t *testing.T, to *target) {
	a, notice := sendbirdLine(1, "s1", "a", ""), sendbirdLine(2, "", "notice", `,"type":"ADMM"`)
	to.succeeds(t, "sendbird", sendbirdPair("s", a))
	for range 2 {
		to.succeeds(t, "sendbird", sendbirdPair("s", a, notice, sendbirdLine(3, "s2", "b", ""), sendbirdLine(4, "", "last", "")))
		equal(t, to.list(t, "s1"), "direct:a,notice,b,last,")
	}

	files := workspace(t, `{"id":"T1"},{"id":"T2"}`, "", "T1,t1\nT2,t2").with("e/dms.json", `[{"id":"DT","members":["T1","T2"]}]`).
		with("e/__uploads/F1/f", "content").
		with("e/DT/2023-11-14.json", "["+slackLine(1, "", "bot", `,"bot_id":"B9","files":[{"id":"F1","name":"f"}]`)+","+
			slackLine(2, "T1", "a", "")+","+slackLine(3, "", "reply", `,"bot_id":"B9","thread_ts":"1700000002"`)+"]")
	to.succeeds(t, "slack", files)
	equal(t, to.list(t, "t2"), "direct:bot,a,reply,")
	direct := admin.Must(to.api.InspectList(t.Context(), "t2", admin.InspectListQuery{})).Conversations[0]
	stored := to.visible(t, "t2", direct.ID)
	equal(t, fmt.Sprintln(stored[0].From, stored[0].Imported.Unix(), stored[2].Thread, direct.TotalUnread), "slack:B9 1700000001 2 0\n")
	equal(t, to.download(t, direct.ID, stored[0].Media[0]), "content")
	equal(t, len(to.visible(t, "slack:B9", direct.ID)), 0)
	equal(t, to.list(t, "slack:B9"), "")

	to.succeeds(t, "sendbird", sendbirdPair("three", sendbirdLine(1, "leaver", "a", "")))
	equal(t, to.list(t, "three1"), "group:a,")
}

func richText(elements string) string {
	return `{"type":"rich_text","elements":[{"type":"rich_text_section","elements":[` + elements + `]}]}`
}

// converted returns the converted messages of a workspace, and the report.
func (s *target) converted(t *testing.T, files tree, flags ...string) string {
	dir := t.TempDir()
	report := s.succeeds(t, "slack", files, append(flags, "--convert", dir)...)
	return readFile(t, dir+"/messages/1.jsonl") + report
}

func soloWorkspace(t *testing.T, messages ...string) tree {
	return workspace(t, `{"id":"W1","name":"Wes"}`, `"W1"`, "W1,wes", messages...)
}

func testBlocks(t *testing.T, to *target) {
	long := richText(`{"type":"text","text":"Ship "},{"type":"text","text":"a<b","style":{"bold":true}},{"type":"user","user_id":"W1"}`)
	item := `{"type":"rich_text_section","elements":[{"type":"text","text":"x"}]}`
	list := `{"type":"rich_text","elements":[{"type":"rich_text_list","style":"ordered","elements":[` + item + "," + item + `]}]}`
	cell := richText(`{"type":"text","text":"2"}`)
	table := `{"type":"table","rows":[[{"type":"raw_text","text":"n"},{"type":"raw_text","text":"n"}],[` + cell + "," + cell + `]]}`
	for _, c := range []struct{ text, blocks, want, listed string }{
		{"", long, `Ship *a<b*@Wes`, ""},
		{"Shi…", long, `Ship *a<b*@Wes`, ""},
		{"News", long, `News\nShip *a<b*@Wes`, ""},
		{"Ship _a&lt;b_ <@W1>", long, `Ship _a<b_ @Wes`, ""},
		{"", richText(`{"type":"emoji","name":"tada"}`), "🎉", ""},
		{"", list, `1. x\n2. x`, ""},
		{"a. x\nb. x", list, `a. x\nb. x`, ""},
		{"", `{"type":"markdown","text":"**a** <b>"}`, "**a** <b>", ""},
		{"n", richText(`{"type":"text","text":"n"}`) + "," + table, `n\nn | n\n2 | 2`, ""},
		{"Sums", richText(`{"type":"text","text":"Sums"}`) + "," + table, `Sums\nn | n\n2 | 2`, ""},
		{"", `{"type":"image","image_url":"http://127.0.0.1/a?b&c","alt_text":"Cat"}`, "Cat (http://127.0.0.1/a?b&c)", "becomes a link"},
		{"", `{"type":"actions","elements":[{"type":"button","text":"Go","url":"http://127.0.0.1"},{"type":"button"}]}`,
			"Go (http://127.0.0.1)", "is dropped"},
		{"a", `{"type":"hologram","text":"b"}`, `a\nb`, `unknown block "hologram"`},
	} {
		got := to.converted(t, soloWorkspace(t, slackLine(1, "W1", c.text, `,"blocks":[`+c.blocks+"]")))
		contains(t, got, `"text":"`+c.want+`"`, c.listed)
	}
}

const appPreview = `,"attachments":[{"app_unfurl_url":"http://127.0.0.1/1","title":"Issue","text":"Page"}]`

func testPreviews(t *testing.T, to *target) {
	contains(t, to.converted(t, soloWorkspace(t, slackLine(1, "W1", "see", appPreview))),
		`"text":"see","card":{"type":"link","url":"http://127.0.0.1/1","title":"Issue","description":"Page"}`)
	to.succeeds(t, "sendbird", sendbirdPair("og", sendbirdLine(1, "og1", "a", `,"og_tag":{"og:url":"http://127.0.0.1/2"}`)))
	contains(t, to.cli(t, "sendbird", sendbirdPair("og", sendbirdLine(1, "og1", "a", `,"og_tag":{"og:url":"ftp:2"}`)), "--dry-run"),
		"link preview dropped")
}

// testFirstMapping stores what 0.6.0 made of an export, through the directory format.
func testFirstMapping(t *testing.T, to *target) {
	const file = `,"files":[{"name":"f"}]`
	to.migrate(t, group(t, `"ann"`, line(1, "ann", "see\nIssue\nPage", ""), line(3, "ann", "was\nIssue\nPage", ""), line(4, "ann", "x", file)))
	long := `,"blocks":[{"type":"markdown","text":"` + strings.Repeat("y", 3000) + `"}]`
	files := workspace(t, `{"id":"F1"}`, `"F1"`, "F1,ann", slackLine(1, "F1", "see", appPreview), slackLine(2, "F1", "", long),
		slackLine(3, "F1", "is", appPreview), slackLine(4, "F1", "x", long+file), slackLine(5, "F1", "new", appPreview))
	for range 2 {
		contains(t, to.succeeds(t, "slack", files), "1  an earlier release took it for empty")
		to.wantTexts(t, "ann", "see\nIssue\nPage,is,x\n[Missing file: f],new")
	}

	to.succeeds(t, "parley", tree{
		"e/users.jsonl": `{"id":"old1"} {"id":"old2"} {"id":"migration:system"}`, "e/m": line(1, "migration:system", "a", ""),
		"e/conversations.jsonl": `{"id":"old","members":["old1","old2"],"messages":"m"}`,
	})
	to.succeeds(t, "sendbird",
		sendbirdPair("old", sendbirdLine(1, "", "a", ""), sendbirdLine(2, "old1", "b", ""), sendbirdLine(3, "", "c", "")))
	equal(t, to.list(t, "old1"), "group:a,b,c,")
}
