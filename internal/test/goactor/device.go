package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
	"github.com/parleychat/parley/wire"
)

// device is one client of the actor.
type device struct {
	name   string
	opened chan struct{} // closed when open has returned; it sets the next three fields

	client  *client.Client
	keys    *e2ee.Encryption // nil without encryption
	methods map[string]any   // functions for call

	events sync.WaitGroup
	typing map[parley.ConversationID][]string // belongs to the goroutine that forwards events

	mu           sync.Mutex // guards below
	connection   object
	tokenWaiters []chan string
	cancel       context.CancelFunc                // of the last abortable call
	attachments  map[parley.MediaID]client.Message // the last reported message with each, which Download needs
}

func newDevice(name string) *device {
	return &device{
		name: name, opened: make(chan struct{}), connection: object{"status": "connecting"},
		typing: make(map[parley.ConversationID][]string), attachments: make(map[parley.MediaID]client.Message),
	}
}

func (d *device) run(q request) (any, error) {
	if q.Method == "open" {
		defer close(d.opened)
		return call(context.Background(), d.open, q.Args)
	}
	<-d.opened
	ctx := context.Background()
	if q.Method == "abortable" && len(q.Args) > 0 {
		if err := json.Unmarshal(q.Args[0], &q.Method); err != nil {
			return nil, err
		}
		ctx, q.Args = d.abortable(), q.Args[1:]
	}
	method := d.methods[q.Method]
	if method == nil {
		return nil, fmt.Errorf("%s has no method %q", d.name, q.Method)
	}
	result, err := call(ctx, method, q.Args)
	if code, _ := result.(string); err != nil && code == "" { // a recovery code counts even beside an error
		return nil, err
	}
	return d.encode(result), nil
}

func (d *device) abortable() context.Context {
	d.mu.Lock()
	defer d.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	d.cancel = cancel
	return ctx
}

func (d *device) abort() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.cancel != nil {
		d.cancel()
	}
}

type openOptions struct {
	URL, Directory, DeviceName, Platform, Subprotocol string
	Encryption                                        bool
	CatchUpMax                                        int
	CloseWaitMs                                       int
}

func (d *device) open(o openOptions) error {
	store, err := client.OpenFileStore(filepath.Join(o.Directory, "store"))
	if err != nil {
		return err
	}
	options := client.Options{
		URL: o.URL, Token: d.token, Store: store, Device: client.Device{Name: o.DeviceName, Platform: o.Platform},
		CatchUpMax: o.CatchUpMax, BackoffMin: 20 * time.Millisecond, BackoffMax: time.Second,
		CloseWait: cmp.Or(time.Duration(o.CloseWaitMs)*time.Millisecond, time.Second),
		Logger:    slog.New(slog.NewTextHandler(os.Stderr, nil)).With("client", d.name),
	}
	if o.Subprotocol == "json" {
		options.Subprotocol = wire.JSON
	}
	if o.Encryption {
		d.keys, err = e2ee.Open(filepath.Join(o.Directory, "keys"))
		if err != nil {
			return errors.Join(err, store.Close())
		}
		options.Encryption = d.keys
	}
	d.client, err = client.Open(options)
	if err != nil {
		return err
	}
	d.methods = d.clientMethods()
	d.methods["abort"] = d.abort
	maps.Copy(d.methods, d.controlMethods())
	maps.Copy(d.methods, d.annotationMethods())
	if o.Encryption {
		maps.Copy(d.methods, d.encryptionMethods())
		maps.Copy(d.methods, d.accountMethods())
	}
	d.events.Go(func() {
		for e := range d.client.Events(context.Background()) {
			d.forward(e)
		}
	})
	return nil
}

func (d *device) close() error {
	err := d.client.Close()
	d.events.Wait()
	return err
}

func (d *device) state() object {
	d.mu.Lock()
	defer d.mu.Unlock()
	return object{"user": d.client.User(), "connection": d.connection}
}

func (d *device) token(ctx context.Context) (string, error) {
	answer := make(chan string, 1)
	d.mu.Lock()
	d.tokenWaiters = append(d.tokenWaiters, answer)
	d.mu.Unlock()
	emit(object{"client": d.name, "needToken": true})
	select {
	case token := <-answer:
		return token, nil
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

func (d *device) takeToken(token string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.tokenWaiters) > 0 {
		d.tokenWaiters[0] <- token
		d.tokenWaiters = d.tokenWaiters[1:]
	}
}

// forward reports an event as the TypeScript SDK does.
func (d *device) forward(event client.Event) {
	switch e := event.(type) {
	case client.Connection:
		status := "offline"
		if e.Synced {
			status = "online"
		} else if e.Online {
			status = "syncing"
		}
		d.setConnection(object{"status": status})
	case client.Stopped:
		d.setConnection(object{"status": "stopped", "error": failure(e.Err)})
		d.report("stopped", object{"error": failure(e.Err)})
	case client.Changed:
		d.report("conversation", object{"id": hexID(e.Conversation.ID)})
	case client.Gone:
		d.report("gone", object{"id": hexID(e.Conversation)})
	case client.Received:
		d.report("messages", object{"id": hexID(e.Conversation), "items": d.encode(e.Messages)})
	case client.Amended:
		d.report("amended", object{"id": hexID(e.Conversation), "items": d.amendedItems(e)})
	case client.DraftChanged:
		d.report("draft", object{"id": hexID(e.Draft.Conversation), "draft": d.encode(e.Draft)})
	case client.PresenceChanged:
		d.report("presence", object{"presence": d.encode(e.Presence)})
	case client.TypingChanged:
		for _, user := range slices.Concat(d.typing[e.Conversation], e.Users) {
			active := slices.Contains(e.Users, user)
			if active != slices.Contains(d.typing[e.Conversation], user) {
				d.report("typing", object{"id": hexID(e.Conversation), "user": user, "active": active})
			}
		}
		d.typing[e.Conversation] = e.Users
	case client.Restored:
		d.report("restored", object{"id": hexID(e.Conversation), "from": e.From})
	}
}

func (d *device) report(kind string, event object) {
	event["type"] = kind
	emit(object{"client": d.name, "event": event})
}

func (d *device) setConnection(connection object) {
	d.mu.Lock()
	d.connection = connection
	d.mu.Unlock()
	d.report("connection", object{"connection": connection})
}

// amendedItems returns the changed messages. What is missing from the range was deleted for the user alone.
func (d *device) amendedItems(e client.Amended) []any {
	items, next := []any{}, e.Range.From
	withhold := func(to parley.Seq) {
		if next <= to {
			items = append(items, object{"type": "withheld", "from": next, "to": to})
		}
	}
	for _, m := range e.Messages {
		withhold(m.Seq - 1)
		items = append(items, d.encode(m))
		next = m.Seq + 1
	}
	withhold(e.Range.To)
	return items
}
