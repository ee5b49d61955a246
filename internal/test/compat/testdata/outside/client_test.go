package outside

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"image"
	"image/png"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
)

// account is a user of the development server at an address.
type account struct{ server, user string }

func user(name string) account { return account{os.Getenv("SERVER"), name} }

func (a account) socketURL() string { return "ws://" + a.server + "/ws" }

func (a account) Token(context.Context) (string, error) {
	response, err := http.Post("http://"+a.server+"/v1/dev/token", "application/json", strings.NewReader(`{"user": "`+a.user+`"}`))
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	var body struct{ Token string }
	err = json.NewDecoder(response.Body).Decode(&body)
	return body.Token, err
}

// connect returns a client once its user exists.
func (a account) connect(t *testing.T) *client.Client {
	c := must(client.Open(client.Options{URL: a.socketURL(), Token: a.Token}))
	t.Cleanup(func() { c.Close() })
	must(c.Devices(t.Context()))
	return c
}

// withMessage returns a client that has received a message in a new group, and the sender's client.
func withMessage(t *testing.T, text string) (c, sender *client.Client, m client.Message) {
	c, sender = user(t.Name()).connect(t), user(t.Name()+"-sender").connect(t)
	id := must(sender.CreateGroup(t.Context(), "Group", t.Name())).ID
	must(sender.SendText(id, text))
	return c, sender, awaitText(t, c, id, text)
}

func awaitText(t *testing.T, c *client.Client, id parley.ConversationID, text string) client.Message {
	for range c.Events(t.Context()) {
		messages, _, _ := c.Messages(id, parley.SeqRange{From: 1, To: 50}) // it fails until the device knows the conversation
		for _, m := range messages {
			if m.Text() == text {
				return m
			}
		}
	}
	panic("the client stopped before it received " + text)
}

func TestOpen(t *testing.T) {
	t.Chdir(t.TempDir())
	login := user("ann")
	// docs/sdk/go.md #1
	check(err)
	must(c.Devices(t.Context()))
	equal(t, c.User(), "ann")
}

type titles []string

func (l *titles) Show(_ parley.ConversationID, title, _ string, _ uint64) { *l = append(*l, title) }

func TestEvents(t *testing.T) {
	c, sender, first := withMessage(t, "first")
	must(sender.SendText(first.Conversation, "second"))
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var list titles
	received := false
	use := func(e client.Received) {
		for _, m := range e.Messages {
			if m.Text() == "second" {
				received = true
				stop()
			}
		}
	}
	// docs/sdk/go.md #2
	equal(t, list, titles{"Group"})
	equal(t, received, true)
}

func TestProfilePicture(t *testing.T) {
	var picture bytes.Buffer
	check(png.Encode(&picture, image.NewGray(image.Rect(0, 0, 8, 8))))
	c, sender, _ := withMessage(t, "hello")
	ctx, file := t.Context(), bytes.NewReader(picture.Bytes())
	member := client.Member{Picture: client.PictureRef(must(sender.Upload(ctx, parley.ConversationID{}, "image/png", file)))}
	must(sender.SetProfile(ctx, client.ProfileChange{Picture: &member.Picture}))
	var downloaded []byte
	use := func(url string, err error) {
		response := must(http.Get(must(url, err)))
		defer response.Body.Close()
		downloaded = must(io.ReadAll(response.Body))
	}
	// docs/features/attachments.md #1
	check(err)
	equal(t, profile.Picture, ref)
	equal(t, downloaded, picture.Bytes())
}

func TestEncryption(t *testing.T) {
	t.Chdir(t.TempDir())
	user("bob").connect(t)
	ctx, url, token, store := t.Context(), user("dora").socketURL(), user("dora").Token, must(client.OpenFileStore("dora.db"))
	// docs/features/encryption.md #1
	check(err)
	defer c.Close()
	equal(t, conv.EncryptedSince > 0, true)
}

func TestGroup(t *testing.T) {
	user("bob").connect(t)
	ctx, c := t.Context(), user("gus").connect(t)
	// docs/features/groups.md #1
	check(err)
	equal(t, group.Title, "Order 17")
	equal(t, len(must(c.Members(ctx, group.ID))), 2)
}

func TestSearch(t *testing.T) {
	c, _, m := withMessage(t, "The Cafe opens next week")
	ctx, id := t.Context(), m.Conversation
	var matches []string
	show := func(_ client.Message, match string) { matches = append(matches, match) }
	// docs/features/search.md #1
	check(err)
	equal(t, matches, []string{"Cafe"})
}

func TestStreamedReply(t *testing.T) {
	c, asker, question := withMessage(t, "Why?")
	ctx, id, model := t.Context(), question.Conversation, strings.NewReader("Because.")
	check(func() error {
		// docs/features/streaming.md #1
	}())
	equal(t, awaitText(t, asker, id, "Because.").ReplyTo, question.Seq)
}

func TestHistory(t *testing.T) {
	c, _, m := withMessage(t, "newest")
	ctx, id := t.Context(), m.Conversation
	// docs/reference/messages.md #1
	check(err)
	equal(t, messages[len(messages)-1].Text(), "newest")
}
