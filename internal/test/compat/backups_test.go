package compat

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// backups describes the encrypted backups that record-backups.mjs left in the users' files.
type backups struct {
	Conversation string
	Texts        []string          // of that conversation; the server has only their ciphertext
	Poll         parley.Seq        // since 0.4.0
	Codes        map[string]string // the recovery code of each user
}

// checkEncryptedBackup restores the backup that the JavaScript SDK wrote onto a new Go device.
// resume-devices.mjs does the opposite.
func checkEncryptedBackup(t *testing.T, want *backups, s *api) {
	defer strict.Check(t)
	if want == nil {
		return // before 0.3.0
	}
	keys, err := e2ee.Open(filepath.Join(t.TempDir(), "lea.keys"))
	must(t, err)
	token := s.token(t, "lea")
	c, err := client.Open(client.Options{
		URL: s.SocketURL(), Encryption: keys, Logger: slog.New(slog.DiscardHandler),
		Token: func(context.Context) (string, error) { return token, nil },
	})
	must(t, err)
	defer func() { must(t, c.Close()) }()

	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	must(t, keys.Restore(ctx, want.Codes["lea"], nil))
	testenv.Await(t, func() error {
		messages, err := c.History(ctx, conversationID(t, want.Conversation), parley.SeqRange{From: 1, To: 100})
		if got := textsOf(messages); err == nil && !containsAll(got, want.Texts) {
			return fmt.Errorf("after the restore, lea reads %q, want %q", got, want.Texts)
		}
		if err == nil && want.Poll != 0 {
			return checkPoll(messages, want.Poll)
		}
		return err
	})
}

// checkPoll requires a poll with one vote for its second option, and a reply in its thread.
func checkPoll(messages []client.Message, seq parley.Seq) error {
	isPoll := func(m client.Message) bool { return m.Seq == seq && m.Poll() != nil && m.Poll().Options[1].Count == 1 }
	isReply := func(m client.Message) bool { return m.Thread == seq && m.Text() == "in the thread" }
	if !slices.ContainsFunc(messages, isPoll) || !slices.ContainsFunc(messages, isReply) {
		return strict.Errorf("poll %d, its vote or its reply is missing from %+v", seq, messages)
	}
	return nil
}

func textsOf(messages []client.Message) (texts []string) {
	for _, m := range messages {
		if m.Kind == parley.KindText {
			texts = append(texts, m.Text())
		}
	}
	return texts
}

func containsAll(got, want []string) bool {
	return !slices.ContainsFunc(want, func(text string) bool { return !slices.Contains(got, text) })
}
