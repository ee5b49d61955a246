package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/png"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/testenv"
)

func (f *follower) untilText(text string) (m client.Message) {
	f.t.Helper()
	f.until(text, func(e client.Event) bool {
		x, _ := e.(client.Received)
		i := slices.IndexFunc(x.Messages, func(m client.Message) bool { return m.Text() == text })
		if i >= 0 {
			m = x.Messages[i]
		}
		return i >= 0
	})
	return m
}

func TestSDKWithABackend(t *testing.T) {
	s := newChatServer(t)
	ctx := t.Context()
	ann, bob := follow(t, s, "ann", nil), follow(t, s, "bob", nil)
	key := chatMust(auth.CreateAPIKey(s.config.Data, "test", parley.DefaultTenant, "users", "conversations", "read"))(t)
	backend := func(t *testing.T, method, path string, body any) string {
		t.Helper()
		var out strings.Builder
		o := operator{url: s.node.URL(), key: key, out: &out}
		if err := o.call(ctx, method, path, body, ""); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}

	t.Run("create and describe", func(t *testing.T) {
		n := client.NewConversation{Title: strings.Repeat("ก", 200), Members: []string{"bob"}, Key: "k", Metadata: `{"v":1}`}
		first, again := chatMust(ann.Create(ctx, n))(t), chatMust(ann.Create(ctx, n))(t)
		if first.ID != again.ID || first.Metadata != n.Metadata {
			t.Fatalf("created %+v, then %+v", first, again)
		}
		next := `{"v":2}`
		if err := ann.Describe(ctx, first.ID, client.GroupChange{Metadata: &next}); err != nil {
			t.Fatal(err)
		}
		bob.until("new metadata", func(e client.Event) bool { x, _ := e.(client.Changed); return x.Conversation.Metadata == next })
	})

	t.Run("order chat", func(t *testing.T) {
		backend(t, http.MethodPost, "/conversations", map[string]any{
			"as": "ann", "kind": "group", "title": "order", "members": []string{"bob"}, "external_id": "order-7",
		})
		order := chatMust(bob.FindConversation(ctx, "order-7"))(t)
		if _, err := bob.FindConversation(ctx, "order-8"); order.ExternalID != "order-7" || !errors.Is(err, parley.NotMember) {
			t.Errorf("found %+v; an unknown ID gives %v", order, err)
		}
		chatMust(bob.SendWith(order.ID, parley.KindText, []byte("late?"), client.Extras{Metadata: `{"item":3}`}))(t)
		m := ann.untilText("late?")
		page := backend(t, http.MethodGet, "/conversations/"+order.ID.String()+"/messages", nil)
		if m.Metadata != `{"item":3}` || !strings.Contains(page, m.ID().String()) {
			t.Errorf("received %+v with ID %v; the REST API has %s", m, m.ID(), page)
		}
	})

	t.Run("search and picture", func(t *testing.T) {
		var file bytes.Buffer
		if err := png.Encode(&file, image.NewGray(image.Rect(0, 0, 1, 1))); err != nil {
			t.Fatal(err)
		}
		var none parley.ConversationID
		name, ref := "Cem Kaya", client.PictureRef(chatMust(bob.Upload(ctx, none, "image/png", bytes.NewReader(file.Bytes())))(t))
		chatMust(bob.SetProfile(ctx, client.ProfileChange{Name: &name, Picture: &ref}))(t)
		found := chatMust(ann.SearchUsers(ctx, "cem", 0))(t)
		if len(found) != 1 || found[0].User != "bob" {
			t.Fatalf("found %+v", found)
		}
		media, _ := client.ParsePictureRef(found[0].Picture)
		q := chatMust(http.NewRequestWithContext(ctx, http.MethodGet, chatMust(ann.MediaURL(ctx, none, media))(t), nil))(t)
		q.Close = true
		r := chatMust(http.DefaultClient.Do(q))(t)
		defer func() { _ = r.Body.Close() }()
		if got := chatMust(io.ReadAll(r.Body))(t); !bytes.Equal(got, file.Bytes()) {
			t.Errorf("downloaded %s: %q", r.Status, got)
		}
	})

	t.Run("erasure", func(t *testing.T) {
		direct, group := chatMust(bob.CreateDirect(ctx, "ann"))(t), chatMust(bob.CreateGroup(ctx, "park", "ann"))(t)
		for _, id := range []parley.ConversationID{direct.ID, group.ID} {
			chatMust(bob.SendText(id, id.String()))(t)
			ann.untilText(id.String())
		}
		backend(t, http.MethodDelete, "/users/bob", nil)
		ann.until("the erasure", func(e client.Event) bool {
			x, _ := e.(client.Changed)
			return x.Conversation.ID == direct.ID && x.Conversation.Peer() == ""
		})
		chatMust(ann.SendText(direct.ID, "hello?"))(t)
		ann.until("the refusal", func(e client.Event) bool {
			x, _ := e.(client.DraftChanged)
			return errors.Is(x.Draft.Err(), parley.UnknownUser)
		})
		testenv.Await(t, func() error { // member lists follow
			var held []any
			for _, v := range ann.Conversations() {
				held = append(held, v.Members, chatMust(ann.History(ctx, v.ID, parley.SeqRange{}))(t))
			}
			all := string(chatMust(json.Marshal(held))(t))
			at := max(strings.Index(all, `"bob"`), strings.Index(all, "Cem Kaya"))
			if at < 0 {
				return nil
			}
			return fmt.Errorf("the device holds %.300s", all[max(at-50, 0):])
		})
	})
}
