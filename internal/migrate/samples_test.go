package migrate_test

const userMap = "U1,ann\nbo@example.com,bö\n"

// samples has an invented export for each reader.
var samples = map[string]tree{
	"slack": {
		"users.json": `[
{"id":"U1","name":"ann","profile":{"real_name":"Ann Ito"}},
{"id":"U2","name":"bo","profile":{"real_name":"Bö","email":"Bo@example.com"}},
{"id":"U3","name":"cy","deleted":true}]`,
		"channels.json":      `[{"id":"C1","name":"café","creator":"U1","members":["U1","U2","U3"],"purpose":{"value":"Tea &amp; cake"}}]`,
		"dms.json":           `[{"id":"D1","members":["U1","U2"]}]`,
		"D1/2023-11-14.json": `[{"user":"U2","ts":"1700000000.000001","text":"use xoxb-SECRET-123456"}]`,
		"café/2023-11-14.json": `[
{"user":"U2","ts":"1700000000.000001","subtype":"channel_join","text":"joined"},
{"user":"U1","ts":"1700000001.000002","thread_ts":"1700000001.000002","pinned_to":["C1"],
 "text":"*Hi* <@U2> in <#C1> :tada: &lt;3 <https://example.com/?a=1&amp;b=2|menu>",
 "reactions":[{"name":"eyes","users":["U2","U3"],"count":2},{"name":"+1::skin-tone-3","users":["U2"],"count":1},
  {"name":"our-logo","users":["U1"],"count":1}]},
{"ts":"1700000002.000000","subtype":"tombstone","thread_ts":"1700000002.000000"},
{"bot_id":"B1","username":"Oven","ts":"1700000003.000000","subtype":"bot_message","attachments":[{"title":"Done"}]}]`,
		"café/2023-11-15.json": `[
{"user":"U3","ts":"1700050000.000000","thread_ts":"1700000001.000002","text":"reply"},
{"user":"U2","ts":"1700050001.000000","thread_ts":"1700000001.000002","subtype":"thread_broadcast","text":"to all"},
{"user":"U2","ts":"1700050002.000000","thread_ts":"1700000002.000000","text":"orphan",
 "files":[{"name":"a.png","url_private":"http://127.0.0.1/a.png?t=xoxe-SECRET"}]}]`,
	},
	"sendbird": {
		"users.json": `{"active_users":[
{"user_id":"di","nickname":"Dï","access_token":"SECRET","metadata":{"tier":"gold","push_token":"SECRET"}},{"user_id":"ed"}]}`,
		"channels.json": `{"group_channels":[{"channel_url":"g1","name":"Order","data":"plain","freeze":true,
"members":[{"user_id":"di"},{"user_id":"ed"},{"user_id":"flo"}],"read_receipt":{"di":1700000001000,"ed":0}}]}`,
		"1/g1.json": `{"messages":[
{"message_id":9,"channel_url":"g1","created_at":1700000001000,"updated_at":1700000009000,"user":{"user_id":"di"},"message":"edited"},
{"message_id":10,"channel_url":"g1","created_at":1700000002000,"user":{"user_id":"ed"},"message":"HIDDEN"}],
"channel":{"channel_url":"g1","members":[{"user_id":"di","role":"operator"},{"user_id":"flo","state":"invited"}]}}`,
		"2/g1.json": `{"messages":[
{"message_id":9,"channel_url":"g1","created_at":1700000001000,"updated_at":0,"user":{"user_id":"di"},"message":"HIDDEN"},
{"message_id":10,"channel_url":"g1","created_at":1700000002000,"user":{"user_id":"ed"},"is_removed":true},
{"message_id":11,"channel_url":"g1","created_at":1700000003000,"type":"ADMM","message":"closed",
 "data":"[{\"n\":1,\"token\":\"SECRET\"}]","file":{}}]}`,
	},
	"stream": {
		"v1.json": `[{"channel":{"cid":"team:t","id":"t","type":"team","name":"Tëam","floor":3},
"members":[{"user":{"id":"gil","name":"Gil","devices":[{"id":"SECRET"}]},"channel_role":"channel_moderator"},
 {"user_id":"hal","channel_role":"channel_member","hide_messages_before":"2024-01-02T00:00:00Z"},{"user_id":"ida","banned":true}],
"read":[{"user":{"id":"gil"},"last_read":"2024-01-01T12:00:00Z"}],
"messages":[
{"id":"a","user":{"id":"gil"},"created_at":"2024-01-01T00:00:00.123456789Z","text":"**hi**","custom":{"mood":"ok"},
 "latest_reactions":[{"type":"love","user_id":"gil"}],"reaction_counts":{"love":3},"attachments":[{"og_scrape_url":"https://example.com"}]},
{"id":"b","user":{"id":"gil"},"created_at":"2024-01-02T00:00:00Z","text":"HIDDEN","shadowed":true},
{"id":"c","user":{"id":"gil"},"created_at":"2024-01-03T00:00:00Z","text":"HIDDEN","restricted_visibility":["gil"]},
{"id":"d","user":{"id":"gil"},"created_at":"2024-01-04T00:00:00Z","parent_id":"a",
 "poll":{"name":"When?","options":[{"id":"x","text":"Now"}],"vote_counts_by_option":{"x":2}}}]}]`,
		"v2.jsonl": `{"id":"e","cid":"messaging:!members-1","user_id":"hal","created_at":"2024-01-05T00:00:00Z","text":"direct"}
{"cid":"messaging:!members-1","id":"!members-1","type":"messaging"}
{"channel_cid":"team:t","user_id":"hal","channel_role":"channel_member"}
{"channel_cid":"messaging:!members-1","user_id":"gil","channel_role":"channel_member"}
{"channel_cid":"messaging:!members-1","user_id":"hal","channel_role":"channel_member"}`,
	},
	"parley": {
		"users.jsonl":         `{"id":1,"name":"Zoë\u0000\n"}` + "\n" + `{"id":2}`,
		"conversations.jsonl": `{"id":7,"members":[1,{"user":2,"read_at":null}],"metadata":null,"messages":"all\\é.jsonl"}`,
		"all/é.jsonl": `{"from":2,"at":"2024-01-02 01:00+01","text":"second","thread":0,"reply_to":0,"pinned":1}
{"from":1,"at":1700000000,"text":"first","pinned":0}`,
	},
}

// expected has parts of each sample's conversion and report.
var expected = map[string][]string{
	"slack": {
		`"title":"café","description":"Tea & cake","members":[{"user":"ann","role":"admin"},{"user":"bö","role":"member"}]`,
		`"at":"2023-11-14T22:13:21.000002Z","text":"*Hi* @Bö in #café 🎉 <3 menu (https://example.com/?a=1&b=2)","mentions":["bö"]`,
		`"reactions":[{"user":"bö","emoji":"👍🏼"},{"user":"ann","emoji":":our-logo:"}],"pinned":true`,
		`"text":"reply","thread":"1700000001.000002","thread_only":true}`, `"text":"to all","thread":"1700000001.000002"}`,
		`"text":"orphan","files"`, `{"id":"slack:B1","name":"Oven","service":true}`, `"text":"Done"`, `"id":"D1","kind":"direct"`,
		"1  line about joining", "1  deleted message", "1  a Slack token was removed",
	},
	"sendbird": {
		`"name":"Dï","metadata":{"tier":"gold"}`, `"metadata":{"data":"plain"},"frozen":true`, `"text":"edited"`,
		`[{"user":"di","role":"admin","read_at":"2023-11-14T22:13:21Z"},{"user":"ed","role":"member","read_at":"1970-01-01T00:00:00Z"}]`,
		`"from":"migration:system"`, `"metadata":{"data":[{"n":1}]}`, "2  another copy", "1  invited",
	},
	"stream": {
		`"title":"Tëam","metadata":{"floor":3}`, `{"user":"gil","role":"admin","read_at":"2024-01-01T12:00:00Z"}`, `"banned":true`,
		`"history_from":"2024-01-02T00:00:00Z"`, `"markdown":true,"metadata":{"mood":"ok"},"card":{"type":"link"`, `"emoji":"❤️"`,
		`"text":"When?\n- Now: 2","markdown":true,"thread":"a"`, `"kind":"direct"`, `"text":"direct"`, "2  counted, but not listed", "preview",
	},
	"parley": {`"title":"Zoë, 2"`, `"text":"first"}` + "\n" + `{"from":"2","at":"2024-01-02T00:00:00Z","text":"second","pinned":true}`},
}
