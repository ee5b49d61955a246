package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
)

type device struct {
	tokens chan string
	client *client.Client
	keys   *e2ee.Encryption
}

func (d *device) run(ctx context.Context, q request) (any, error) {
	switch q.Method {
	case "open":
		return nil, d.open(ctx, q)
	case "state": // open has waited for the connection
		return object{"connection": object{"status": "online"}}, nil
	case "encryption.account":
		account, err := d.keys.Account()
		return object{"state": account.State}, err
	}
	var name, text string
	if err := q.args(&name, &text); err != nil {
		return nil, err
	}
	id, err := parley.ParseConversationID(name)
	if err != nil {
		return nil, err
	}
	switch q.Method {
	case "conversation":
		conversations := d.client.Conversations()
		if i := slices.IndexFunc(conversations, func(v client.Conversation) bool { return v.ID == id }); i >= 0 {
			return object{"encrypted": conversations[i].EncryptedSince > 0}, nil
		}
		return nil, nil
	case "encryption.status":
		status, err := d.keys.Status(id)
		return object{"joined": status.Joined, "authenticator": hex.EncodeToString(status.Authenticator), "unverified": status.Unverified}, err
	case "send":
		_, err := d.client.SendText(id, text)
		return nil, err
	case "sendData":
		return nil, d.sendImage(id, q)
	case "upload":
		return d.upload(ctx, id, q)
	case "history":
		return d.history(ctx, id)
	case "download":
		return d.download(ctx, id, text)
	}
	return nil, fmt.Errorf("unknown method %q", q.Method)
}

func (d *device) open(ctx context.Context, q request) error {
	var options struct{ URL, Directory, DeviceName string }
	if err := q.args(&options); err != nil {
		return err
	}
	store, err := client.OpenFileStore(filepath.Join(options.Directory, "store"))
	if err != nil {
		return err
	}
	if d.keys, err = e2ee.Open(filepath.Join(options.Directory, "keys")); err != nil {
		return err
	}
	d.client, err = client.Open(client.Options{
		URL: options.URL, Store: store, Encryption: d.keys, Device: client.Device{Name: options.DeviceName},
		Token: func(context.Context) (string, error) {
			emit(object{"client": q.Client, "needToken": true})
			return <-d.tokens, nil
		},
	})
	if err != nil {
		return err
	}
	return d.keys.WaitPublished(ctx)
}

func (d *device) sendImage(id parley.ConversationID, q request) error {
	var caption binary
	var options struct{ Media [1]string }
	if err := q.args(new(string), new(string), &caption, &options); err != nil {
		return err
	}
	media, err := parley.ParseMediaID(options.Media[0])
	if err != nil {
		return err
	}
	_, err = d.client.SendWith(id, parley.KindImage, caption.Data, client.Extras{Media: []parley.MediaID{media}})
	return err
}

func (d *device) upload(ctx context.Context, id parley.ConversationID, q request) (string, error) {
	var path, mediaType string
	if err := q.args(new(string), &path, &mediaType); err != nil {
		return "", err
	}
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	media, err := d.client.Upload(ctx, id, mediaType, file)
	return media.String(), errors.Join(err, file.Close())
}

func (d *device) history(ctx context.Context, id parley.ConversationID) (object, error) {
	messages, err := d.client.History(ctx, id, parley.SeqRange{})
	items := make([]object, len(messages))
	for i, m := range messages {
		media := make([]string, len(m.Media))
		for j, file := range m.Media {
			media[j] = file.String()
		}
		items[i] = object{"type": "message", "from": m.From, "kind": m.Kind.String(), "media": media, "data": binary{m.Body}}
		if m.Kind == parley.KindText {
			items[i]["text"] = string(m.Body)
		}
	}
	return object{"items": items}, err
}

func (d *device) download(ctx context.Context, id parley.ConversationID, name string) (object, error) {
	media, err := parley.ParseMediaID(name)
	if err != nil {
		return nil, err
	}
	messages, _, err := d.client.Messages(id, parley.SeqRange{})
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(messages, func(m client.Message) bool { return slices.Contains(m.Media, media) })
	if i < 0 {
		return nil, fmt.Errorf("no message has the attachment %s", name)
	}
	file, err := d.client.Download(ctx, messages[i], media)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(file)
	return object{"bytes": binary{content}}, errors.Join(err, file.Close())
}
