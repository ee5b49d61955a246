package rest

import (
	"os"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

func TestThreads(t *testing.T) {
	x := newScene(t, start(t, Options{}), 1)
	x.do("cem", "POST GROUP/messages", `{"text":"aside","thread":2,"thread_only":true}`) // seq 4
	for _, bad := range []string{`"thread":99`, `"thread":1`, `"thread":4`, `"thread_only":true`} {
		x.try("cem", "POST GROUP/messages", `{"text":"x",`+bad+`}`).refused(parley.BadRequest)
	}
	x.do("", "POST /adminGROUP/send", `{"from":"shop","notice":true,"text":"aloud","thread":2}`)
	x.shows("ann", "GROUP/messages", `"replies":{"count":2,"last":5,`, `"authors":["shop","cem"],"following":true`,
		`"reply_to":2`, `"thread":2,"thread_only":true`)
	x.shows("ann", "GROUP/amendments", `"replies":{"count":2`)
	for user, group := range map[string]string{"bob": "GROUP", "": "/adminGROUP"} {
		x.shows(user, group+"/messages?timeline_only=true", "!aside", "aloud")
		x.shows(user, group+"/threads", ofAnn, "!"+ofBob)
		x.shows(user, group+"/messages/2/thread?limit=1", ofAnn, "aside", "!aloud", `"more":true`)
		x.shows(user, group+"/messages/2/thread?after=4", "!aside", "aloud", `"more":false`)
		x.shows(user, group+"/messages/2/thread?before=99&limit=1", "!aside", "aloud", `"more":true`)
		x.shows(user, group+"/messages/2/thread?before=0", `"replies":[]`)
		x.shows(user, group+"/messages/2/thread?after=18446744073709551615", `"replies":[]`)
	}
}

func TestTimelineKeepsRepliesWithoutAVisibleRoot(t *testing.T) {
	x := newScene(t, start(t, Options{}), 1)
	group := x.create(`{"kind":"group","title":"late","members":["bob"]}`)
	const timeline = "/messages?timeline_only=true&limit=1" // the root is not on the page
	x.do("ann", "PATCH "+group, `{"timer":3600}`)
	x.do("ann", "POST "+group+"/messages", `{"text":"root"}`) // seq 3
	x.do("ann", "PATCH "+group, `{"timer":0}`)
	x.do("ann", "POST "+group+"/members", `{"users":["cem"]}`)
	x.do("ann", "POST "+group+"/messages", `{"text":"aside","thread":3,"thread_only":true}`)
	x.shows("cem", group+timeline, "aside")

	x.shows("bob", group+timeline, "!aside")
	x.do("bob", "PUT "+group+"/marks", `{"read":3}`)
	x.do("bob", "DELETE "+group+"/messages/3", "") // hides it
	x.shows("bob", group+timeline, "aside")

	x.shows("ann", group+timeline, "!aside")
	x.shows("", "/admin"+group+timeline, "!aside")
	x.ahead.Add(int64(2 * time.Hour))
	x.shows("ann", group+timeline, "aside")
	x.shows("", "/admin"+group+timeline, "aside")
}

func TestTimelineSurvivesAnArchiveOutage(t *testing.T) {
	s, bucket := start(t, Options{}), t.TempDir()
	archive, err := object.Open(bucket)
	s.check(err)
	s.archive = archive
	s.restart()
	x := newScene(t, s, 1)
	for range segment.PageMessages {
		x.do("ann", "POST GROUP/messages", `{"text":"long ago"}`)
	}
	s.check(s.service.Engine().Checkpoint(t.Context()))
	s.ahead.Add(int64(800 * 24 * time.Hour))
	s.check(s.service.Engine().Settle(t.Context()))
	x.do("cem", "POST GROUP/messages", `{"text":"aside","thread":2,"thread_only":true}`)
	const timeline = "GROUP/messages?timeline_only=true&limit=1"
	x.shows("bob", timeline, "!aside")

	s.check(os.RemoveAll(bucket))
	s.restart() // empties the caches
	x.try("bob", "GET GROUP/messages/2/thread", "").refused(parley.Unavailable)
	x.shows("bob", timeline, "aside")
}

func TestUnreadThreads(t *testing.T) {
	s, n := start(t, Options{}), 0
	for _, clears := range [][2]string{
		{"PUT GROUP/marks", `{"read":4,"thread":2}`}, {"PUT GROUP/marks", `{"read":4}`}, {"DELETE GROUP/messages/2/follow", ""},
	} {
		n++
		x := newScene(t, s, n)
		x.do("bob", "PUT GROUP/messages/2/follow", "")
		x.do("cem", "POST GROUP/messages", `{"text":"aside","thread":2,"thread_only":true,"mentions":["bob"]}`)
		x.do("bob", "PUT GROUP/marks", `{"read":4,"timeline_only":true}`)
		x.try("bob", "PUT GROUP/marks", `{"thread":2}`).refused(parley.BadRequest)
		x.shows("bob", "GROUP", `"unread_threads":[{"root":2,"first":4,"last":4,"count":1,"mentions":1}]`, `"total_unread":1`)
		x.shows("bob", "/badge", `"unread":0`, `"threads":1`, `"total":1`, `"mentions":1`)
		x.do("bob", clears[0], clears[1])
		x.shows("bob", "GROUP", "!unread_threads", "!total_unread")
		x.shows("bob", "/badge", `"total":0`, `"mentions":0`)
	}
}

func TestImportOfARootWithItsReplies(t *testing.T) {
	x := newScene(t, start(t, Options{}), 1)
	const old = `{"at":"2019-05-01T12:00:00Z",`
	x.do("", "POST /adminGROUP/messages", `{"after":3,"quiet":true,"messages":[`+old+`"from":"ann","text":"root"},`+
		old+`"from":"bob","text":"one","thread":4,"thread_only":true},`+old+`"from":"bob","text":"between"},`+
		old+`"from":"cem","text":"two","thread":4,"thread_only":true}]}`)
	x.shows("ann", "GROUP/messages/4/thread", `"summary":{"count":2,"last":7,`, `"seq":5`, "!between")
	x.shows("ann", "GROUP", "!unread_threads")
}

func TestControlsOfThreadsAndPolls(t *testing.T) {
	x := newScene(t, start(t, Options{}), 1)
	x.try("ann", "PATCH GROUP/controls", `{"follow_threads":true}`).refused(parley.NotAllowed)
	x.do("", "PATCH /adminGROUP/controls", `{"follow_threads":true,"permissions":{"thread":"owner","poll":"owner"}}`)
	x.shows("cem", "GROUP", `"follow_threads":true`, `"thread":"owner"`)
	for _, body := range []string{
		`{"text":"aside","thread":2}`,
		`{"text":"aside","thread":2,"thread_only":true}`,
		`{"text":"Lunch?","card":{"type":"poll","question":"Lunch?","options":["Yes","No"]}}`,
		`{"text":"Lunch?","card":{"question":"Lunch?","options":["Yes","No"],"type":"p\u006fll"}}`,
	} {
		x.try("cem", "POST GROUP/messages", body).refused(parley.NotAllowed)
		x.do("ann", "POST GROUP/messages", body)
	}
	x.do("cem", "POST GROUP/messages", `{"text":"quote","reply_to":2,"card":{"type":"shop.poll"}}`)
}
