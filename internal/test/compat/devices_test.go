package compat

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
	"github.com/parleychat/parley/internal/base/child"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// devices describes the SDK stores that record-devices.mjs wrote.
type devices struct {
	Users         []string
	Plain, Secret string     // the IDs of two groups of all users; the second is encrypted
	Read, Unread  []string   // the texts in Secret; the devices have not received the unread ones
	Work          []struct { // the groups of offline-work.mjs, since 0.4.0
		ID   string
		Poll parley.Seq
	}
}

// checkDevices resumes the Go device here, and the JavaScript devices in resume-devices.mjs. Each one
// shows its stored plaintext, decrypts what it missed, sends its queued draft, and then exchanges
// encrypted messages with the others.
func checkDevices(t *testing.T, dir string, want *devices, s *api) {
	if want == nil {
		return // 0.1.0, and the clusters after 0.2.0
	}
	t.Run("devices", func(t *testing.T) {
		testenv.Require(t, "node", "chromium", "clients/js/node_modules")
		var log server.Log
		js := exec.CommandContext(t.Context(), "node", "resume-devices.mjs", root, dir, s.URL())
		js.Stdout, js.Stderr = &log, &log
		ended, err := child.Start(js)
		must(t, err)
		failure := func() error {
			select {
			case <-ended:
				if !js.ProcessState.Success() {
					return fmt.Errorf("resume-devices.mjs: %w: %v\n%s", server.ErrEnded, js.ProcessState, &log)
				}
			default:
			}
			return nil
		}
		resumeGoDevice(t, dir, want, s, failure)
		<-ended
		must(t, failure())
	})
}

func resumeGoDevice(t *testing.T, dir string, want *devices, s *api, othersFailed func() error) {
	store, err := client.OpenFileStore(filepath.Join(dir, "devices", "gus", "gus.db"))
	must(t, err)
	keys, err := e2ee.Open(filepath.Join(dir, "devices", "gus", "gus.keys"))
	must(t, err)
	token := s.token(t, "gus")
	offline, connect := context.WithCancel(t.Context())
	defer connect()
	c, err := client.Open(client.Options{
		URL: s.SocketURL(), Store: store, Encryption: keys, Logger: slog.New(slog.DiscardHandler),
		Token: func(context.Context) (string, error) {
			<-offline.Done()
			return token, nil
		},
	})
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })

	plain, secret := conversationID(t, want.Plain), conversationID(t, want.Secret)
	held := func(id parley.ConversationID) []string {
		messages, _, err := c.Messages(id, parley.SeqRange{From: 1, To: 100})
		must(t, err)
		return textsOf(messages)
	}
	sees := func(id parley.ConversationID, texts ...string) {
		must(t, server.Await(func() error {
			if got := held(id); !containsAll(got, texts) {
				return cmp.Or(othersFailed(), strict.Errorf("gus reads %q, want %q", got, texts))
			}
			return nil
		}))
	}
	say := func(id parley.ConversationID, text string) {
		_, err := c.SendText(id, text)
		must(t, err)
		sees(id, text)
	}
	everyone := func(suffix string) []string { return strings.Split(strings.Join(want.Users, suffix+",")+suffix, ",") }

	if got := held(secret); !slices.Equal(got, want.Read) {
		t.Fatalf("offline, gus reads %q, want %q", got, want.Read)
	}
	for _, group := range want.Work {
		messages, _, err := c.Messages(conversationID(t, group.ID), parley.SeqRange{From: 1, To: 100})
		must(t, cmp.Or(err, checkPoll(messages, group.Poll)))
	}
	connect()
	sees(secret, slices.Concat(want.Read, want.Unread)...)
	// The recorded key packages expire, and a sender then removes their devices. So a message must
	// reach everyone only after each device has sent one, for which it renews its keys.
	say(secret, "gus is back")
	say(plain, "gus is ready")
	sees(plain, append(everyone(" is ready"), "draft of gus", "draft of ben")...)
	say(secret, "gus after the upgrade")
	sees(secret, everyone(" after the upgrade")...)
}

func conversationID(t *testing.T, text string) parley.ConversationID {
	t.Helper()
	id, err := parley.ParseConversationID(text)
	must(t, err)
	return id
}
