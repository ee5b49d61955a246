package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/text/textfile"
)

// chatFlags are the flags of `parley chat`.
type chatFlags struct {
	as, url, data, tokenFile, store, to string
	newDevice                           bool
	wait                                time.Duration
}

// chatCommands is shown by --help and /help.
const chatCommands = `  /to NAME               open the direct conversation with a user, or a group by title or ID
  /group TITLE USER...   create a group and open it
  /add USER...           add users to the open group
  /invite                create an invite code for the open group
  /join CODE             join a group with an invite code and open it
  /leave                 leave the open group
  /rename TITLE          rename the open group
  /who                   list the other members and their presence
  /list                  list conversations with their unread counts
  /history [N]           show the last N messages (default 20)
  /search TEXT           search the messages of all conversations
  /find TEXT             search the open conversation
  /more                  show the next hits of the search
  /reply N TEXT          reply to message N
  /edit N TEXT           edit your message N
  /delete N              delete message N for everyone
  /react N [EMOJI]       react to message N, or remove your reaction
  /pin N, /unpin N       pin or unpin message N
  /pins                  show the pinned messages
  /poll TEXT | A | B...  send a poll with a question and its options
  /vote N [OPTION...]    vote in poll N by option number, or retract your vote
  /close-poll N          close poll N, permanently
  /preview TEXT          send a message with a preview of its first link, which the server fetches
  /thread N [TEXT]       reply only in the thread of message N, or show that thread
  /threads               show the messages that have threads
  /follow N              follow the thread of message N
  /unfollow N            stop following it
  /retry                 resend failed messages
  /encrypt               turn on end-to-end encryption for the open conversation, permanently
  /safety USER           show the safety number to compare with a member
  /verify USER           mark that safety number as verified
  /resend USER [DEVICE]  approve resending your messages to one new device of a member
  /devices               list your devices
  /revoke DEVICE         revoke a lost device, by a prefix of its ID
  /account               show whether this device is linked and backs up
  /link                  on a new device: show a link code, and wait for your history
  /link CODE             on a linked device: give the new one your identity and history
  /backup on|off         make an encrypted backup and its recovery code, or delete it
  /backup                update the backup now
  /restore CODE          get your identity and history back with the recovery code
  /reset-identity        start again after losing every device and the recovery code
  /logout [force]        withdraw this device, delete its keys and messages, and exit
  /yes, /no              answer a question
  /cancel                stop a transfer, or the entry of a code
  /help                  list the commands
  /quit                  exit
  //TEXT                 send a message that starts with /`

func chatCommand() *cobra.Command {
	var f chatFlags
	c := &cobra.Command{
		Use:   "chat --as USER",
		Short: "Chat from a terminal or a script",
		Long: `A small chat client. Each line that you type is sent to the open conversation, and its
incoming messages are marked as read. Lines that start with / are commands:

` + chatCommands + `

Until you open a conversation, a line answers the messages on the screen, provided that they
all belong to one conversation. Scripts should always name the conversation with --to or /to.
If /to, /group, /join or /encrypt fails, no conversation is open.

End-to-end encryption needs --store, which keeps this device's keys and the only copy of its
decrypted messages. Without it, encrypted conversations can be neither read nor written.
The prompt of an encrypted conversation starts with 🔒. A user's first device with --store
creates their identity; use /link or /restore on each later one. A code may contain spaces,
line breaks and punctuation, in either letter case. On a terminal, codes are shown in groups,
and a new device asks you to compare the confirmation number before it imports anything.

The token is read from --token-file, signed with the development key in --data, or
requested from a server that runs with --dev. If the first sign-in is rejected, or the
device is revoked, the command exits with the reason. At the end of its input, it waits
up to --wait for pending messages to be sent.

When the input is not a terminal, each line waits for the transfer before it. The exit
status is then also 1 if writing needed --store, or if a command from /account to /logout
failed or was not confirmed.

For scripts, each event is one line, with the conversation's name in brackets:

  [bob] 3 bob: hello           a message and its sequence number
  [bob] 4 ann: hi ✓            your message, acknowledged by the server
  [bob] 4 ✓✓ delivered         your messages up to 4 were delivered
  [bob] 4 ✓✓ read              your messages up to 4 were read
  [bob] 9 ✓✓ read, except 7    a member cannot decrypt message 7 yet
  [bob] 3 bob: hi (edited)     a changed message; also (deleted), or reactions
  [garden] 2 (operator): added cat
                               a change made by the application's backend
  [bob] 5-200 not held         messages that are not loaded; use /history
  [bob] not sent: REASON: hi   a message that was rejected permanently
  [bob] 2 unread               from /list, or for a conversation that is not open
  [bob] open                   from /to and /group
  [bob] 🔒 end-to-end encrypted
                               from /encrypt, and after "open"
  [bob] 6 bob: (encrypted before this device joined)
                               also (cannot be decrypted)
  [bob] 7 bob: (waiting for this message)
                               its author was asked for it; the line is printed
                               again when it arrives
  [bob] not delivered: bob has a new device; /resend bob sends it 7, 8
  [bob] device 0123abcd of bob asks for 7, 8
                               if several ask, /resend must name one
  [bob] bob's devices changed; check /safety bob
  [bob] bob has a new identity; check /safety bob
  [bob] unverified devices: bob 0123abcd
                               devices that their user has not linked; also "none"
  [bob] safety number with bob: DIGITS (verified)
                               from /safety and /verify; also (not verified)
  [bob] messages stay queued until a device with encryption signs in: bob
  [garden] cannot read new messages without a device with encryption: cat
  [bob] gone                   the conversation is no longer available
  [garden] join by CODE        from /invite
  [garden] cat: online         from /who; also "last seen TIME", "offline",
                               "not known" or "does not show it"
  * device 0123abcd: NAME (PLATFORM), online, this one
                               from /devices; also "last seen TIME"
  * device 0123abcd: shut out  from /revoke
  * link code: CODE            from /link
  * recovery code: CODE        from /backup on, and from /revoke if it replaces the backup
  * uploaded 500 of 900 messages
                               also "checked" and "imported"
  * online, * offline: REASON, * error: REASON`,
		Example: `  parley chat --as ann
  echo "hello" | parley chat --as bob --to ann
  parley chat --url wss://chat.example.com/ws --token-file token.txt`,
		Args: exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.as == "" && f.tokenFile == "" {
				return usagef("set --as USER or --token-file FILE to sign in")
			}
			if err := applyURLVariable(cmd); err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return chatOnce(chatRun(ctx, f, cmd.InOrStdin(), cmd.OutOrStdout()), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	flags := c.Flags()
	flags.StringVar(&f.as, "as", "", "`user` to sign in as, on a development server")
	flags.StringVar(&f.url, "url", "ws://127.0.0.1:8080/ws", "WebSocket "+urlHelp)
	flags.StringVar(&f.data, "data", "", "data `directory` of a --dev server; its development key signs the token")
	flags.StringVar(&f.tokenFile, "token-file", "", "`file` that contains a token; read again at every sign-in")
	flags.StringVar(&f.store, "store", "", "`directory` that keeps messages and encryption keys between runs (default: memory only, without encryption)")
	flags.BoolVar(&f.newDevice, "new-device", false, "register as a new device, after the one in --store was revoked")
	flags.StringVar(&f.to, "to", "", "`name` of a user or group, or ID of a conversation, to open at the start")
	flags.DurationVar(&f.wait, "wait", 10*time.Second, "how long to wait for pending messages at the end of the input")
	return c
}

// chatRun talks until the input ends, or the context does.
func chatRun(ctx context.Context, f chatFlags, in io.Reader, out io.Writer) error {
	store, err := f.openStore()
	if err != nil {
		return err
	}
	// A person sees what matters in the lines; the log would tear them up.
	ready := make(chan struct{}) // no device change may arrive before useKeys
	o := client.Options{
		URL: f.url, Store: store, Logger: slog.New(slog.DiscardHandler),
		Token:  func(ctx context.Context) (string, error) { <-ready; return f.token(ctx) },
		Device: client.Device{Name: "parley chat"}, NewDevice: f.newDevice,
	}
	var keys *e2ee.Encryption
	if f.store != "" {
		if keys, err = e2ee.Open(f.storePath(".keys")); err != nil {
			return errors.Join(err, store.Close())
		}
		defer func() { _ = keys.Close() }() // for a failed Open; otherwise the client closes it
		o.Encryption = keys
	}
	c, err := client.Open(o)
	if err != nil {
		return errors.Join(err, store.Close())
	}
	s := newChatSession(c, f.wait)
	s.newKeys = c.User() == "" || f.newDevice
	err = s.useKeys(keys)
	close(ready)
	if err == nil {
		err = s.talk(ctx, f.to, in, out)
	}
	err = errors.Join(err, c.Close())
	if s.loggedOut && f.store != "" { // the file's unused pages still hold text
		err = errors.Join(err, os.Remove(f.storePath(".db")))
	}
	return err
}

func (f *chatFlags) openStore() (client.Store, error) {
	if f.store == "" {
		return client.NewMemoryStore(), nil
	}
	if err := os.MkdirAll(f.store, 0o700); err != nil {
		return nil, err
	}
	return client.OpenFileStore(f.storePath(".db"))
}

func (f *chatFlags) storePath(extension string) string {
	name := f.as
	if name == "" {
		name = "token"
	}
	return filepath.Join(f.store, url.PathEscape(name)+extension)
}

// chatTokenLife is how long a token that chat signs is good for; it signs
// another when it logs in again.
const chatTokenLife = time.Hour

// token is the token for the next login.
func (f *chatFlags) token(ctx context.Context) (string, error) {
	switch {
	case f.tokenFile != "":
		b, err := textfile.Read(f.tokenFile)
		return strings.TrimSpace(string(b)), err
	case f.data != "":
		return signDevelopmentToken(f.data, auth.Claims{Subject: f.as, Expires: time.Now().Add(chatTokenLife)})
	}
	return fetchDevelopmentToken(ctx, f.url, f.as)
}

// fetchDevelopmentToken asks a server that runs with --dev.
func fetchDevelopmentToken(ctx context.Context, server, user string) (string, error) {
	u, err := url.Parse(server)
	if err != nil {
		return "", err
	}
	u.Scheme = strings.Replace(u.Scheme, "ws", "http", 1)
	u.Path, u.RawQuery = "/v1/dev/token", ""
	ask, err := json.Marshal(map[string]string{"user": user})
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, u.String(), bytes.NewReader(ask))
	if err != nil {
		return "", err
	}
	q.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(q)
	if err != nil {
		return "", err
	}
	defer func() { _ = answer.Body.Close() }()
	b, err := io.ReadAll(io.LimitReader(answer.Body, 64<<10))
	if err != nil {
		return "", err
	}
	if answer.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s returned %s: %.200s; use --token-file if the server does not run with --dev", u, answer.Status, bytes.TrimSpace(b))
	}
	var got struct{ Token string }
	if err := json.Unmarshal(b, &got); err != nil || got.Token == "" {
		return "", fmt.Errorf("%s returned no token", u)
	}
	return got.Token, nil
}
