// The actor for the Go SDK of the first release, which lacks much that internal/test/goactor needs. It has one
// client, and only the methods that TestReleasedClients calls.
package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/wire"
)

const pageSize = 3

type request struct {
	ID                    int
	Client, Method, Token string
	Args                  []json.RawMessage
}

type object = map[string]any

var (
	c      *client.Client
	tokens = make(chan string, 1)
	output sync.Mutex
)

func main() {
	input := json.NewDecoder(os.Stdin)
	for {
		var q request
		if input.Decode(&q) != nil {
			return
		}
		if q.Token != "" {
			tokens <- q.Token
			continue
		}
		go func() {
			if result, err := run(q); err != nil {
				emit(object{"id": q.ID, "error": object{"code": "untyped", "message": err.Error()}})
			} else {
				emit(object{"id": q.ID, "result": result})
			}
		}()
	}
}

func emit(line object) {
	output.Lock()
	defer output.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		log.Fatal(err)
	}
}

func argument[T any](q request, i int) (value T) {
	if err := json.Unmarshal(q.Args[i], &value); err != nil {
		log.Fatal(err)
	}
	return value
}

func run(q request) (any, error) {
	if q.Method == "open" {
		return nil, open(q)
	}
	var id parley.ConversationID
	if _, err := hex.Decode(id[:], []byte(argument[string](q, 0))); err != nil {
		return nil, err
	}
	switch q.Method {
	case "send":
		_, err := c.SendText(id, argument[string](q, 1))
		return nil, err
	case "markRead":
		return nil, c.MarkRead(id, argument[parley.Seq](q, 1))
	case "conversation":
		if v, err := c.Conversation(id); err == nil {
			return object{"last": v.Last, "unread": v.Unread()}, nil
		}
		return nil, nil
	case "drafts":
		return drafts(id), nil
	case "history":
		items, err := history(id)
		return object{"items": items}, err
	}
	return nil, fmt.Errorf("unknown method %q", q.Method)
}

func open(q request) (err error) {
	given := argument[struct{ URL, Subprotocol string }](q, 0)
	options := client.Options{URL: given.URL, Token: func(context.Context) (string, error) {
		emit(object{"client": q.Client, "needToken": true})
		return <-tokens, nil
	}}
	if given.Subprotocol == "json" {
		options.Subprotocol = wire.JSON
	}
	c, err = client.Open(options)
	return err
}

func drafts(id parley.ConversationID) (all []object) {
	for _, d := range c.Drafts(id) {
		all = append(all, object{"text": string(d.Body), "status": d.Status.String(), "error": object{"message": d.Reason}})
	}
	return all
}

func history(id parley.ConversationID) (items []object, err error) {
	v, err := c.Conversation(id)
	if err != nil {
		return nil, err
	}
	for from := parley.Seq(1); from <= v.Last; from += pageSize {
		page, err := c.History(context.Background(), id, parley.SeqRange{From: from, To: min(from+pageSize-1, v.Last)})
		if err != nil {
			return nil, err
		}
		for _, m := range page {
			items = append(items, itemOf(m))
		}
	}
	return items, nil
}

func itemOf(m client.Message) object {
	var reactions []object
	for _, r := range m.Reactions {
		reactions = append(reactions, object{"emoji": r.Emoji, "users": r.Users, "mine": r.Mine})
	}
	item := object{"type": "message", "seq": m.Seq, "kind": m.Kind.String(), "deleted": m.Deleted, "reactions": reactions}
	if m.Kind == parley.KindText {
		item["text"] = string(m.Body)
	}
	if !m.EditedAt.IsZero() {
		item["editedAt"] = m.EditedAt.UnixMilli()
	}
	return item
}
