// Command scenarios takes the steps of scenarios.mjs.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing/iotest"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
)

const chat = "external:a/b ü?%s"

type message = admin.PostMessageRequest

var (
	ctx      = context.Background()
	failures = map[string]string{}
	out      = admin.Object{"errors": failures}
	input    struct {
		Proxy, Key string
		Keys       []string
		Webhooks   []struct {
			Secrets, Body string
			Headers       map[string]string
		}
	}
)

func main() {
	check(json.Unmarshal(admin.Must(os.ReadFile("input.json")), &input))
	signatures()
	send(via("none"), via("lose"))
	read(via("none"), via("steps"))
	fail(via("none"), via("lose"))
	features(via("none"), via("lose"))
	check(json.NewEncoder(os.Stdout).Encode(out))
}

func via(fault string) *admin.Client { return admin.New(input.Proxy+"/"+fault, input.Key) }

func check(err error) { admin.Must(0, err) }

func failure(_ any, err error) string {
	e, ok := errors.AsType[*admin.Error](err)
	if !ok {
		return fmt.Sprint(err)
	}
	if e.Outcomes != nil {
		return fmt.Sprintf("%s with %d outcomes", e.Code, len(e.Outcomes))
	}
	return e.Code
}

func signatures() {
	var webhooks, tokens []string
	for _, request := range input.Webhooks {
		header := http.Header{}
		for name, value := range request.Headers {
			header.Set(name, value)
		}
		events, err := admin.VerifyWebhook(request.Secrets, []byte(request.Body), header)
		var types []string
		for _, event := range events {
			types = append(types, event.Type)
		}
		webhooks = append(webhooks, cmp.Or(strings.Join(types, " "), failure(nil, err)))
	}
	for _, key := range input.Keys {
		tokens = append(tokens, admin.Must(admin.SignToken([]byte(key), "ann", admin.TokenOptions{})))
	}
	out["webhooks"], out["tokens"] = webhooks, tokens
}

func send(parley, lossy *admin.Client) {
	admin.Must(lossy.CreateConversationAs(ctx, admin.CreateConversationAsRequest{
		Kind: "group", Title: "Order", ExternalID: "a/b ü?%s", Users: []admin.NewUser{{User: "ann"}, {User: "bob"}},
	}))
	admin.Must(lossy.PostMessage(ctx, chat, message{From: "bob", Text: "once"}))
	admin.Must(lossy.PostMessage(ctx, chat, message{From: "shop", Notice: true, Text: "once too"}))
	admin.Must(lossy.SendFile(ctx, chat, admin.Attachment{Name: "a.txt", Type: "text/plain", Content: []byte("text")}, message{From: "ann"}))
	admin.Must(via("busy").PostMessage(ctx, chat, message{From: "ann", Text: "waited", IdempotencyKey: "mine"}))
	admin.Must(parley.PostMessage(ctx, chat, message{From: "ann", Text: "waited", IdempotencyKey: "mine"}))
	reply := admin.StartReplyRequest{From: "ann"}
	admin.Must(parley.StreamReply(ctx, chat, iotest.OneByteReader(strings.NewReader("Grüße 👍")), reply))
	failing := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(errors.New("the model failed")))
	failures["source"] = failure(parley.StreamReply(ctx, chat, failing, reply))
}

func read(parley, stepwise *admin.Client) {
	var history, users, feed []string
	for page, err := range parley.InspectMessagesPages(ctx, chat, admin.InspectMessagesQuery{Limit: 2}) {
		for _, m := range admin.Must(page, err).Messages {
			history = append(history, cmp.Or(m.Text, m.Kind))
		}
	}
	for page, err := range stepwise.ListUsersPages(ctx, admin.ListUsersQuery{Limit: 2}) {
		for _, user := range admin.Must(page, err).Users {
			users = append(users, user.User)
		}
	}
	slices.Sort(users)
	for page, err := range stepwise.Events(ctx, admin.ListEventsQuery{Types: []string{"message.created", "message.edited"}, Limit: 2, Wait: 1}) {
		if admin.Must(page, err).Gap() {
			feed = append(feed, "gap")
			continue
		}
		for _, event := range page.Events {
			feed = append(feed, cmp.Or(event.Data.Text, event.Data.Kind))
		}
		if slices.Contains(feed, "half") {
			break
		}
	}
	exported := 0
	for line, err := range stepwise.ExportUser(ctx, "ann") {
		if admin.Must(line, err).Message != nil {
			exported++
		}
	}
	out["history"], out["users"], out["feed"], out["exported"] = history, users, feed, exported
}

func fail(parley, lossy *admin.Client) {
	at := time.Date(2024, 5, 1, 12, 0, 0, 0, time.UTC)
	old := []admin.Imported{{From: "ann", At: at, Text: "old"}, {From: "nobody", At: at, Text: "old"}}
	failures["unknown"] = failure(parley.InspectConversation(ctx, "external:none"))
	failures["card"] = failure(parley.PostMessage(ctx, chat, message{From: "ann", Text: "x", Card: admin.Object{"type": "plain"}}))
	failures["content"] = failure(parley.SendFile(ctx, chat, admin.Attachment{Type: "image/png", Content: []byte("text")}, message{From: "ann"}))
	failures["path"] = failure(nil, parley.AdminRemoveMember(ctx, chat, ".."))
	failures["html"] = failure(nil, via("html").SuspendUser(ctx, "ann"))
	failures["export"] = failure(via("broken").ExportUserStep(ctx, "ann", admin.ExportUserQuery{}))
	failures["sendAs"] = failure(parley.SendAs(ctx, admin.SendAsRequest{From: "shop", Conversation: chat, Text: "x"}))
	var none admin.ImportMessagesQuery
	failures["importAfter"] = failure(lossy.ImportMessages(ctx, chat, admin.ImportMessagesRequest{After: new(int64), Messages: old[:1]}, none))
	failures["import"] = failure(parley.ImportMessages(ctx, chat, admin.ImportMessagesRequest{Partial: true, Messages: old}, none))
	failures["update"] = failure(nil, lossy.UpdateConversation(ctx, chat, admin.UpdateConversationRequest{Title: new("New")}))
	out["erased"] = admin.Must(via("steps").EraseUser(ctx, "bob", admin.EraseUserQuery{Messages: true})).Deleted
	check(parley.SetControls(ctx, chat, admin.SetControlsRequest{Frozen: new(true)}))
	failures["frozen"] = failure(parley.PostMessage(ctx, chat, message{From: "ann", Text: "x"}))
	check(parley.SetControls(ctx, chat, admin.SetControlsRequest{Frozen: new(false)}))
	admin.Must(parley.PostMessage(ctx, chat, message{From: "ann", Text: "x"}))
}

func features(parley, lossy *admin.Client) {
	card := admin.Object{"type": "poll", "question": "Lunch?", "options": []string{"Pizza", "Soup"}}
	seq := admin.Must(parley.PostMessage(ctx, chat, message{From: "ann", Text: "Lunch?", Card: card})).Seq
	check(parley.AdminPinMessage(ctx, chat, seq))
	check(parley.VoteAs(ctx, chat, seq, "ann", admin.VoteAsRequest{Options: []int64{0}}))
	check(lossy.AdminClosePoll(ctx, chat, seq))
	admin.Must(parley.PostMessage(ctx, chat, message{From: "ann", Text: "When?", Thread: seq, ThreadOnly: true}))
	pins := admin.Must(parley.AdminListPins(ctx, chat, admin.AdminListPinsQuery{})).Messages
	voters := admin.Must(parley.AdminListVoters(ctx, chat, seq, admin.AdminListVotersQuery{Option: 0})).Users
	var replies []string
	for page, err := range parley.AdminGetThreadPages(ctx, chat, seq, admin.AdminGetThreadQuery{}) {
		for _, reply := range admin.Must(page, err).Replies {
			replies = append(replies, reply.Text)
		}
	}
	out["features"] = admin.Object{"pins": len(pins), "voters": voters, "closed": pins[0].Poll.Closed, "replies": replies}
	_, err := parley.AdminPreviewLink(ctx, admin.AdminPreviewLinkRequest{URL: "https://news.example/"})
	failures["preview"] = fmt.Sprint(err)
}
