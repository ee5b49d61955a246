package e2eetest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley/internal/test/strict"
)

// This file has what an app does and shows, in terms of the actor's methods.

// item is a message or a draft in the protocol.
type item struct {
	Type, Status                     string
	Conversation                     id
	Seq, ReplyTo                     uint64
	From                             any // a user; in a range of withheld messages, a sequence
	Kind, Text                       string
	Metadata, Unreadable             string
	Data                             blob
	Own, Forwarded, Deleted, Waiting bool
	EditedAt                         *float64
	Mentions, Media                  []string
	Error                            failure
	Thread                           uint64
	ThreadOnly                       bool
	Poll                             shownPoll
	Reactions                        []struct {
		Emoji string
		Mine  bool
		Users []string
	}
}

func (i item) text() string { return cmp.Or(i.Text, string(i.Data.Data)) }

// message is what a device shows.
type message struct {
	Conversation                           id
	Seq, ReplyTo                           uint64
	From, Text, Metadata, File, Unreadable string
	Kind, FileError                        string
	System, Deleted, Waiting               bool
	Own, Forwarded, Edited                 bool
	Mentions, Media                        []string
	Reactions                              map[string]string // by user
	OwnReaction                            string
	Thread                                 uint64
	ThreadOnly                             bool
	Poll                                   shownPoll
}

// readable reports whether the device shows content that a user has sent.
func (m message) readable() bool { return !m.System && !m.Deleted && m.Unreadable == "" }

func messagesOf(items []item) (messages []message) {
	for _, i := range items {
		if i.Type != "message" {
			continue
		}
		from, _ := i.From.(string)
		m := message{
			Conversation: i.Conversation, Seq: i.Seq, ReplyTo: i.ReplyTo, From: from, Text: i.text(), Metadata: i.Metadata,
			Unreadable: i.Unreadable, Kind: i.Kind, System: i.Kind == "system", Deleted: i.Deleted, Waiting: i.Waiting,
			Own: i.Own, Forwarded: i.Forwarded, Edited: i.EditedAt != nil, Mentions: i.Mentions, Media: i.Media,
			Thread: i.Thread, ThreadOnly: i.ThreadOnly, Poll: i.Poll, Reactions: make(map[string]string),
		}
		for _, r := range i.Reactions {
			for _, user := range r.Users {
				m.Reactions[user] = r.Emoji
			}
			if r.Mine {
				m.OwnReaction = r.Emoji
			}
		}
		messages = append(messages, m)
	}
	return messages
}

type conversation struct {
	ID                 id
	Encrypted, Left    bool
	Last, Unread, Read uint64
	Preview            *item
	PinnedMessages     []uint64
	Ticks              []tickRange
}

type tickRange struct {
	From, To uint64
	Tick     string
}

func (v *device) create(encrypted bool, users ...string) id {
	v.t.Helper()
	var c conversation
	v.do(&c, "createGroup", "group", users, object{"encrypted": encrypted})
	return c.ID
}

// createDirect creates an encrypted conversation.
func (v *device) createDirect(peer string) id {
	v.t.Helper()
	var c conversation
	v.do(&c, "createDirect", peer, object{"encrypted": true})
	return c.ID
}

// post is a message to send.
type post struct {
	Conversation id
	Text         string // with File, its name
	File         string
	Metadata     string
	ReplyTo      uint64
	Forwarded    bool
	Mentions     []string
}

// startSend begins to send a message, and returns a function that waits until it is in the outbox.
func (v *device) startSend(p post) (wait func() error) {
	options := object{"forwarded": p.Forwarded, "mentions": p.Mentions}
	if p.Metadata != "" {
		options["metadata"] = p.Metadata
	}
	if p.ReplyTo > 0 {
		options["replyTo"] = p.ReplyTo
	}
	if p.File == "" {
		sent := v.start("send", p.Conversation, p.Text, options)
		return func() error { return sent(nil) }
	}
	uploaded, done := v.start("uploadBytes", p.Conversation, blob{[]byte(p.File)}, "application/pdf"), make(chan error, 1)
	go func() {
		var media string
		err := uploaded(&media)
		if err == nil {
			options["media"] = []string{media}
			err = v.try(nil, "sendData", p.Conversation, "document", blob{[]byte(p.Text)}, options)
		}
		done <- err
	}()
	return func() error { return <-done }
}

func (v *device) trySend(p post) error { return v.startSend(p)() }

func (v *device) send(p post) {
	v.t.Helper()
	must(v.t, v.trySend(p))
}

// say sends a text, and returns its sequence.
func (v *device) say(c id, text string) uint64 {
	v.t.Helper()
	v.send(post{Conversation: c, Text: text})
	return v.awaitText(c, text).Seq
}

// status is a device's view of a conversation.
type status struct {
	Member, Encrypted         bool
	Last, Unread, Read, Epoch uint64
	Authenticator             string
	Notices                   []string
	Unverified                []id // devices
	Strangers                 int  // devices of users who are not members
	Queued, Pins              int
	Failed                    map[string]failure // by text
}

// tryProgress returns the part of the status that is not about keys.
func (v *device) tryProgress(c id) (status, error) {
	var known *conversation
	var drafts []item
	conversationRead, draftsRead := v.start("conversation", c), v.start("drafts", c)
	err := errors.Join(conversationRead(&known), draftsRead(&drafts))
	s := status{Failed: make(map[string]failure)}
	if known != nil {
		s.Member, s.Encrypted, s.Last, s.Unread, s.Read = !known.Left, known.Encrypted, known.Last, known.Unread, known.Read
		s.Pins = len(known.PinnedMessages)
	}
	for _, d := range drafts {
		switch d.Status {
		case "queued":
			s.Queued++
		case "failed":
			s.Failed[d.text()] = d.Error
		}
	}
	return s, err
}

func (v *device) progress(c id) status {
	v.t.Helper()
	s, err := v.tryProgress(c)
	must(v.t, err)
	return s
}

func (v *device) tryStatus(c id) (status, error) {
	s, err := v.tryProgress(c)
	if err != nil || !s.Encrypted {
		return s, err
	}
	var keys struct {
		Epoch               uint64
		Authenticator       string
		Notices, Unverified []struct {
			User   string
			Device id
		}
	}
	err = v.try(&keys, "encryption.status", c)
	s.Epoch, s.Authenticator = keys.Epoch, keys.Authenticator
	for _, n := range keys.Notices {
		s.Notices = append(s.Notices, n.User)
	}
	for _, d := range keys.Unverified {
		s.Unverified = append(s.Unverified, d.Device)
		if d.User == "" {
			s.Strangers++
		}
	}
	return s, err
}

func (v *device) status(c id) status {
	v.t.Helper()
	s, err := v.tryStatus(c)
	must(v.t, err)
	return s
}

// tryMessages returns a whole conversation, without the content of its attachments.
func (v *device) tryMessages(c id) (messages []message, err error) {
	for query := (object{"limit": v.pageSize}); ; {
		var page struct {
			Items           []item
			From            uint64
			Before, Partial bool
		}
		err := v.try(&page, "history", c, query)
		messages = append(messagesOf(page.Items), messages...)
		if err != nil || page.Partial || !page.Before {
			return messages, errors.Join(err, unless(!page.Partial, "the history of %s is partial", v.name))
		}
		if before, paged := query["before"].(uint64); paged && page.From >= before {
			return messages, fmt.Errorf("the history of %s does not go back from %d", v.name, before)
		}
		query["before"] = page.From
	}
}

// download fills in the content of the messages' attachments.
func (v *device) download(c id, messages []message) {
	started := make(map[*message]func(any) error)
	for i, m := range messages {
		if len(m.Media) > 0 {
			started[&messages[i]] = v.start("download", c, m.Media[0])
		}
	}
	for m, wait := range started {
		var file struct{ Bytes blob }
		if err := wait(&file); err != nil {
			m.FileError = err.Error()
		}
		m.File = string(file.Bytes.Data)
	}
}

// tryHistory returns a whole conversation with its attachments.
func (v *device) tryHistory(c id) ([]message, error) {
	messages, err := v.tryMessages(c)
	v.download(c, messages)
	return messages, err
}

// lateError is an error whose text is costly, and so is made only if it is shown.
type lateError func() string

func (e lateError) Error() string { return e() }

// awaitText waits until the device has a message with the text, and returns it with its attachment.
func (v *device) awaitText(c id, text string) (found message) {
	v.t.Helper()
	defer strict.Check(v.t)
	await(v.t, func() error {
		messages, err := v.tryMessages(c)
		if i := slices.IndexFunc(messages, func(m message) bool { return m.Text == text }); i >= 0 && err == nil {
			v.download(c, messages[i:i+1])
			found = messages[i]
			return unless(found.FileError == "", "%s", found.FileError)
		}
		return errors.Join(err, lateError(func() string {
			s, err := v.tryStatus(c)
			return fmt.Sprintf("%s lacks %.60q; it has %.60v and %+v (%v)", v.name, text, messages, s, err)
		}))
	})
	return found
}

// receipt is what a device shows about the readers of one of its user's messages.
type receipt struct {
	Text   string
	Read   bool // by all
	ReadBy []string
}

// tryReceiptsOf returns the receipts of the user's messages that meet a condition.
func (v *device) tryReceiptsOf(c id, wanted func(message) bool) (receipts []receipt, err error) {
	var members []struct {
		User, Role string
		Read       uint64
	}
	var known conversation
	messages, err := v.tryMessages(c)
	if err := errors.Join(err, v.try(&members, "members", c), v.try(&known, "conversation", c)); err != nil {
		return nil, err
	}
	for _, m := range messages {
		if !m.Own || !m.readable() || !wanted(m) {
			continue
		}
		var lacking, excluded []string
		lackingRead, excludedRead := v.start("encryption.lacking", c, m.Seq), v.start("encryption.excluded", c, m.Seq)
		if err := errors.Join(lackingRead(&lacking), excludedRead(&excluded)); err != nil {
			return nil, err
		}
		read := func(r tickRange) bool { return r.From <= m.Seq && m.Seq <= r.To && r.Tick == "read" }
		r, without := receipt{Text: m.Text, Read: slices.ContainsFunc(known.Ticks, read)}, slices.Concat(lacking, excluded)
		for _, member := range members {
			if member.User != v.user && member.Role != "none" && member.Read >= m.Seq && !slices.Contains(without, member.User) {
				r.ReadBy = append(r.ReadBy, member.User)
			}
		}
		receipts = append(receipts, r)
	}
	return receipts, nil
}

type account struct {
	State                        string
	CanLink, Backup, RenewBackup bool
}

func (v *device) account() (a account) {
	v.t.Helper()
	v.do(&a, "encryption.account")
	return a
}

type safety struct {
	Number   string
	Verified bool
}

func (v *device) safety(c id, user string) (s safety) {
	v.t.Helper()
	v.do(&s, "encryption.safetyNumber", c, user)
	s.Number = strings.ReplaceAll(s.Number, " ", "")
	return s
}

// verify marks the current safety number with a user as verified.
func (v *device) verify(c id, user string) {
	v.t.Helper()
	var s safety
	v.do(&s, "encryption.safetyNumber", c, user)
	v.do(nil, "encryption.verify", c, user, s.Number)
}

type resendRequest struct {
	User   string
	Device id
	Seqs   []uint64
}

func (v *device) resendRequests(c id) (requests []resendRequest) {
	v.t.Helper()
	v.do(&requests, "encryption.resendRequests", c)
	return requests
}
