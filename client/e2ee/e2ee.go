// Package e2ee adds end-to-end encryption to a [client.Client], with MLS (RFC 9420).
//
//	enc, err := e2ee.Open("ann.keys")
//	c, err := client.Open(client.Options{URL: url, Token: token, Store: store, Encryption: enc})
//	conv, err := c.Create(ctx, client.NewConversation{Peer: "bob", Encrypted: true})
//	draft, err := c.SendText(conv.ID, "hello")
//
// Sending and reading work as in any other conversation. The key store holds the device's keys
// and the plaintext of its encrypted messages, because a message can be decrypted only once.
// Never copy it to a second device.
package e2ee

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/client/internal/layer"
)

// Errors of this package, which are matched with errors.Is.
var (
	// ErrNotEncrypted reports a conversation that is not known to be encrypted.
	ErrNotEncrypted = errors.New("e2ee: the conversation is not encrypted")
	// ErrNoKeys reports that a user, or this device, has no keys in a conversation yet.
	ErrNoKeys = errors.New("e2ee: no keys in the conversation")
	// ErrChanged reports that a safety number is not the current one.
	ErrChanged = errors.New("e2ee: the safety number has changed")
	// ErrBadFile reports an attachment that this device has no key for, or that was modified.
	ErrBadFile = errors.New("e2ee: cannot decrypt the attachment")

	// ErrCodeMistyped reports a link code or recovery code that is mistyped or incomplete.
	ErrCodeMistyped = archive.ErrMistyped
	// ErrCodeKind reports a valid code in the wrong place, such as a recovery code passed to Link.
	ErrCodeKind = archive.ErrKind
	// ErrCodeUsed reports a link code that has already linked its device.
	ErrCodeUsed = errors.New("e2ee: the link code was already used")
	// ErrCodeOtherUser reports a link code of a device that is not this user's.
	ErrCodeOtherUser = errors.New("e2ee: the link code belongs to another user")
	// ErrNoLinkCode reports a call of AwaitLink without a code from LinkCode.
	ErrNoLinkCode = errors.New("e2ee: this device has no link code; call LinkCode first")
	// ErrNotLinked reports that this device does not have the user's account key.
	ErrNotLinked = errors.New("e2ee: this device does not have the account key; link or restore it first")
	// ErrNoBackup reports that there is no backup for a recovery code, or none to add to.
	ErrNoBackup = errors.New("e2ee: no backup")
	// ErrBackupMissing reports that LogOut would delete messages that the backup was expected to have.
	ErrBackupMissing = errors.New("e2ee: the backup is missing; enable a new one, or log out with Force")
	// ErrUnfinishedImport reports that this device has not read the backup that a call would replace.
	ErrUnfinishedImport = errors.New("e2ee: a restore or link is unfinished; finish it, or delete the backup with DisableBackup")
	// ErrUntrustedLink reports a link whose sender does not have the user's account key.
	ErrUntrustedLink = errors.New("e2ee: the link is not from a device with the user's account key; show a new code")
	// ErrUnconfirmedLink reports that the user has rejected the number of a link.
	ErrUnconfirmedLink = errors.New("e2ee: the link's number was not confirmed; show a new code")

	// ErrArchiveDamaged reports a link or backup with a file that is altered, truncated or missing.
	ErrArchiveDamaged = archive.ErrDamaged
	// ErrArchiveTooLarge reports a file or a record above its limit.
	ErrArchiveTooLarge = archive.ErrTooLarge
	// ErrArchiveOlder reports an archive for another code, or an older one than this device has seen.
	ErrArchiveOlder = archive.ErrOlder
	// ErrArchiveFormat reports an archive that a later version wrote.
	ErrArchiveFormat = archive.ErrFormat
)

// Encryption is the key store of one device, and the value of [client.Options].Encryption.
// It belongs to the first user who signs in with it. Its methods are safe for concurrent use.
type Encryption struct {
	vault      *vault
	clock      func() time.Time // the device's, for timers
	timerClock *timerClock
	clockSaved time.Time     // owned by expire
	timers     chan struct{} // holds a value when a timer was started
	dirty      chan struct{} // holds a value when there may be something to back up
	busy       chan struct{} // holds a value during an operation on the account or its archives
	trusting   atomic.Bool   // resend to unverified devices
	leaving    atomic.Bool   // the user is logging out
	marks      readMarks
	background sync.WaitGroup

	backupChecked atomic.Int64 // when the backup was last compared with the server's files, in microseconds by clock

	mu       sync.Mutex // guards below
	owner    owner
	pins     map[parley.ConversationID]uint64 // encrypted_since of each conversation ever seen encrypted
	attached bool
	closed   bool
	stop     chan struct{} // ends the background work; nil if there is none
	session  *session      // nil while offline
	changed  chan struct{} // closed and replaced when session or closed changes
}

// Open opens or creates a key store in a file that only its owner can read. It returns
// [client.ErrInUse] if the file is already open, and [client.ErrFormat] if it is not a key store.
// The compiled MLS module is cached under [os.UserCacheDir].
func Open(path string) (*Encryption, error) {
	db, err := openFile(path)
	if err != nil {
		return nil, err
	}
	cache, err := os.UserCacheDir()
	if err == nil {
		cache = filepath.Join(cache, "parley", "wasm")
	}
	e := newEncryption(db, cache)
	if err := e.load(); err != nil {
		return nil, errors.Join(err, db.close())
	}
	return e, nil
}

// NewMemory returns a key store in memory, for tests and bots. Like a [client.MemoryStore], it
// can be passed to another client after the first is closed.
func NewMemory() *Encryption { return newEncryption(&memoryDatabase{}, "") }

func newEncryption(db database, cache string) *Encryption {
	return &Encryption{
		vault: &vault{db: db, cache: cache}, clock: time.Now, timerClock: newTimerClock(), timers: make(chan struct{}, 1),
		dirty: make(chan struct{}, 1), busy: make(chan struct{}, 1),
		pins: make(map[parley.ConversationID]uint64), changed: make(chan struct{}),
	}
}

func (e *Encryption) load() error {
	return e.vault.view(parley.ConversationID{}, func(t *txn) error {
		t.get(ownerKey, &e.owner)
		if r := (timerClockRecord{}); t.get(timerClockKey, &r) {
			e.timerClock.load(r)
		}
		for id, s := range t.states() {
			e.pins[id] = s.Since
		}
		return nil
	})
}

// Close closes the key store. A client does so when it is closed, so call Close only if
// [client.Open] failed or was never called. A second Close returns nil.
func (e *Encryption) Close() error {
	e.mu.Lock()
	e.attached, e.closed = false, true
	e.announce()
	if e.stop != nil {
		close(e.stop)
		e.stop = nil
	}
	e.mu.Unlock()
	e.background.Wait()
	return e.vault.close()
}

// signal leaves a value in a channel that holds one.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// announce wakes those who wait for a session. e.mu is held.
func (e *Encryption) announce() {
	close(e.changed)
	e.changed = make(chan struct{})
}

// pin records that a conversation is encrypted, unless since is 0, and returns the lowest
// encrypted_since that was ever reported for it. A server cannot take the flag back.
func (e *Encryption) pin(id parley.ConversationID, since uint64) uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	if old := e.pins[id]; since == 0 || (old > 0 && old <= since) {
		return old
	}
	e.pins[id] = since
	return since
}

// since returns the pinned encrypted_since of a conversation, or 0.
func (e *Encryption) since(id parley.ConversationID) uint64 { return e.pin(id, 0) }

// pinned returns the conversations that were ever seen encrypted.
func (e *Encryption) pinned() []parley.ConversationID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Collect(maps.Keys(e.pins))
}

// Layer implements [client.Encryption]. Applications do not call it.
func (e *Encryption) Layer() layer.Layer { return hook{e} }

// hook implements layer.Layer, and keeps its methods out of the public API.
type hook struct{ *Encryption }

func (h hook) Attach() (parley.DeviceID, error) {
	if err := h.vault.view(parley.ConversationID{}, func(*txn) error { return nil }); err != nil {
		return parley.DeviceID{}, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.attached {
		return parley.DeviceID{}, fmt.Errorf("e2ee: another client has the key store: %w", client.ErrInUse)
	}
	h.attached, h.closed = true, false
	h.backupChecked.Store(0)
	return h.owner.Device, nil
}

func (h hook) Start(host layer.Host, login layer.Login) (layer.Session, error) {
	h.mu.Lock()
	o := h.owner
	h.mu.Unlock()
	if o.User != "" && (o.User != login.Welcome.User || o.Tenant != login.Tenant) {
		return nil, fmt.Errorf("%w: key store user is %q in tenant %d, token is for %q in tenant %d",
			client.ErrOtherUser, o.User, o.Tenant, login.Welcome.User, login.Tenant)
	}
	for id, since := range login.Encrypted {
		h.pin(id, uint64(since))
	}
	s := newSession(h.Encryption, host, login)
	h.setSession(s)
	s.spawn(s.keepKeys)
	s.spawn(s.keepBackup)
	return s, nil
}

// current returns the session, or nil.
func (e *Encryption) current() *session {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.session
}

func (e *Encryption) setSession(s *session) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.session = s
	e.announce()
}
