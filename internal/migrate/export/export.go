// Package export holds another chat service's data in a temporary database, and fits it to Parley's model.
//
// A reader adds users, conversations and messages in any order. Prepare then maps the users, sorts the messages,
// applies Parley's limits and makes a Plan for each conversation. None of this needs a server.
package export

import (
	"context"
	"crypto/cipher"
	"errors"
	"fmt"
	"math"
	"os"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parleychat/parley/internal/migrate/importer"
)

const (
	problemsMax    = 20
	cachedUsersMax = 20_000
)

// Export is the data of one migration. Until Prepare has returned, only one goroutine may use it.
type Export struct {
	Dir      string // for temporary files
	Report   *Report
	Progress func(phase string, done, total uint64)
	Access   Access
	Accounts []string // see Format

	// The results of Prepare.
	Unused []string // subjects in the map that no user has; only if a user is Unmapped

	Users     Table[User]
	Plans     Table[Plan]
	Deleted   Table[Plan] // conversations that the source has deleted or disabled
	FileHosts []string    // the first few

	ctx      context.Context
	cancel   context.CancelCauseFunc
	db       *pebble.DB
	cipher   cipher.AEAD // for the values of all tables
	prefixes atomic.Uint64

	conversations Table[Conversation]
	messages      Table[Message]      // by conversation, time and ID, the newest version first
	prepared      Table[Message]      // by conversation and position
	used          Table[Conversation] // the ID and a place of each conversation that has messages
	tombstones    Table[Tombstone]    // by conversation, time, ID and author
	erasedTimes   Table[time.Time]    // see ErasedMessages and ErasedOpenings
	edits         Table[Edit]         // by conversation, ID and time
	hasEdits      bool
	lastUsed      string
	serial        uint64
	cachedUsers   map[string]*User
	erased        map[string]bool // the IDs of Access.Erased, who are not in Users
	problems      []error
	guest         *User    // the first one
	fullMembers   []string // the IDs of the active people who are no guests; only with Access.OpenChannels
}

// New returns an empty export, and a context that ends if its database fails.
func New(ctx context.Context, report *Report, progress func(phase string, done, total uint64)) (*Export, context.Context, error) {
	aead, err := newCipher()
	if err != nil {
		return nil, nil, err
	}
	dir, err := os.MkdirTemp("", "parley-migrate-")
	if err != nil {
		return nil, nil, fmt.Errorf("%w; set TMPDIR to a writable directory", err)
	}
	db, err := importer.OpenScratch(dir)
	if err != nil {
		return nil, nil, errors.Join(err, os.RemoveAll(dir))
	}
	e := &Export{Dir: dir, Report: report, Progress: progress, db: db, cipher: aead, cachedUsers: map[string]*User{}}
	e.ctx, e.cancel = context.WithCancelCause(ctx)
	e.Users, e.Plans, e.conversations, e.used = NewTable[User](e), NewTable[Plan](e), NewTable[Conversation](e), NewTable[Conversation](e)
	e.messages, e.prepared = NewTable[Message](e), NewTable[Message](e)
	e.Deleted, e.tombstones, e.edits = NewTable[Plan](e), NewTable[Tombstone](e), NewTable[Edit](e)
	e.erased, e.erasedTimes = map[string]bool{}, NewTable[time.Time](e)
	return e, e.ctx, nil
}

// Close removes the temporary files.
func (e *Export) Close() error {
	e.cancel(nil)
	return errors.Join(e.db.Close(), os.RemoveAll(e.Dir))
}

func (e *Export) check(err error) bool {
	if err != nil {
		e.cancel(fmt.Errorf("temporary database in %s: %w", e.Dir, err))
	}
	return err == nil
}

func (e *Export) newPrefix() Key { return Key{}.Number(e.prefixes.Add(1)) }

// NewMatcher returns a matcher that uses the export's database.
func (e *Export) NewMatcher() (*importer.Matcher, error) {
	return importer.NewMatcher(e.Dir, e.db, e.newPrefix())
}

// Invalid records a problem that stops the migration before anything is stored.
func (e *Export) Invalid(where, format string, args ...any) {
	if len(e.problems) < problemsMax {
		e.problems = append(e.problems, fmt.Errorf("%s: %s", where, fmt.Sprintf(format, args...)))
	} else {
		e.cancel(fmt.Errorf("stopped after %d problems", problemsMax))
	}
}

// Err returns the problems so far.
func (e *Export) Err() error { return errors.Join(errors.Join(e.problems...), context.Cause(e.ctx)) }

// User returns the user with an ID of the source, without picture and metadata, or nil.
func (e *Export) User(id string) *User {
	u, ok := e.cachedUsers[id]
	if !ok {
		if len(e.cachedUsers) == cachedUsersMax {
			clear(e.cachedUsers)
		}
		u = e.Users.Get(KeyOf(id))
		if u != nil {
			u.Picture, u.PictureFile, u.Metadata = "", nil, nil
		}
		e.cachedUsers[id] = u
	}
	return u
}

// SetUser adds or replaces a user.
func (e *Export) SetUser(u User) {
	if u.ID == "" {
		e.Invalid(u.Where, "a user has no ID")
	}
	e.Users.Set(KeyOf(u.ID), &u)
	delete(e.cachedUsers, u.ID)
}

// EnsureUser adds a user who is named in another record, unless they are known. It returns their ID.
func (e *Export) EnsureUser(u User) string {
	if e.User(u.ID) == nil {
		e.SetUser(u)
	}
	return u.ID
}

// AddConversation adds a conversation. A second one with its ID is a problem, because either could have the current members.
func (e *Export) AddConversation(c *Conversation) {
	if other := e.conversations.Get(KeyOf(c.ID)); other != nil {
		e.Invalid(c.Where, "the conversation %.60q is also at %s; migrate one export at a time, the oldest first", c.ID, other.Where)
	}
	e.Report.Found(Counts{Conversations: 1, Members: max(len(c.Members), c.MemberCount)})
	e.conversations.Set(KeyOf(c.ID), c)
}

// AddVersion adds a message that the export can have several times. A skipped version wins, and otherwise the newest.
func (e *Export) AddVersion(conversation string, m *Message, updated time.Time) {
	version := uint64(max(updated.UnixMicro(), 0))
	if m.Skip != "" {
		version = math.MaxUint64
	}
	e.add(conversation, m, KeyOf(m.ID).Number(^version).Number(^e.serial))
}

// AddMessage adds a message. They are sorted by Seq or by time, and otherwise keep their order.
func (e *Export) AddMessage(conversation string, m *Message) {
	e.add(conversation, m, Key{}.Number(e.serial))
}

func (e *Export) add(conversation string, m *Message, order Key) {
	if conversation != e.lastUsed || e.serial == 0 {
		e.lastUsed = conversation
		e.used.Set(KeyOf(conversation), &Conversation{ID: conversation, Where: m.Where})
	}
	e.serial++
	e.Report.Found(m.Counts())
	place := KeyOf(conversation).Time(m.At)
	if m.Seq != 0 {
		place = KeyOf(conversation).Number(uint64(m.Seq))
	}
	e.messages.Set(append(place, order...), m)
	e.Progress("reading", e.serial, 0)
}
