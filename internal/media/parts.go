package media

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
)

const (
	// partsDir is below partialDir, which backups leave out and releases up to 0.6.0 empty at their start.
	partsDir = "parts"

	// partTime is how many seconds a part is kept after its last request.
	partTime = daySeconds
	// Beyond these limits the part that has been idle longest is deleted.
	userPartsMax = 16
	partsMax     = 1 << 14

	// takeoverWait limits the wait for an older request, which cannot be ended while it stores its file.
	takeoverWait = 5 * time.Second
	// formerMax limits the earlier tickets that a part remembers.
	formerMax = 16
)

// partKey is what the tickets of one upload have in common. A part's file is named KEY.RANDOM, with these bytes in hexadecimal:
//
//	tenant (4, big-endian)  user (16)  conversation (16)  SHA-256 of the size, digest, type and name (32)
type partKey struct {
	Tenant       parley.TenantID
	User         parley.UserID
	Conversation parley.ConversationID
	Content      [32]byte
}

func keyOf(g *grant) partKey {
	file := &g.file
	content := sha256.Sum256(fmt.Appendf(nil, "%d %x %q %q", file.Size, file.SHA256, file.Type, g.name))
	return partKey{file.Tenant, file.By, file.Conversation, content}
}

// part is an unfinished upload. It belongs to one ticket at a time, and one request at a time holds it.
type part struct {
	key partKey

	// Guarded by parts.mu.
	ticket  parley.MediaID   // zero after a restart
	expires int64            // of the ticket
	former  []parley.MediaID // tickets that have lost the part. They cannot take it back, so two uploads of one file both end
	holder  *holder          // nil while it is idle
	counted int64            // its share of parts.bytes
	touched int64            // when it was last released

	// Owned by the holder.
	*staged
}

// holder is a request that has a part.
type holder struct {
	interrupt func() // makes the read of the body fail
	released  chan struct{}
	ended     atomic.Bool // a newer request wants the part

	mu      sync.Mutex // guards below
	reading bool
}

// setReading says whether interrupt may be called. After the body's end it would cancel the request's context.
func (h *holder) setReading(on bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reading = on
}

func (h *holder) end() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ended.Store(true)
	if h.reading {
		h.interrupt()
	}
}

// parts keeps a folder's unfinished uploads.
type parts struct {
	fs  vfs.FS
	dir string
	now func() int64

	bytes atomic.Int64 // of all parts, when each was last released

	mu     sync.Mutex // guards below; never held while waiting for a disk
	byUser map[parley.UserID][]*part
	count  int
	closed bool // no more parts are kept
}

// load finds the parts of an earlier run. Their ends may be torn, which the digest shows.
func (s *parts) load() error {
	names, err := s.fs.List(s.dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		p := &part{staged: &staged{path: s.fs.PathJoin(s.dir, name)}}
		info, err := s.fs.Stat(p.path)
		if err != nil {
			return err
		}
		text, _, _ := strings.Cut(name, ".")
		key, _ := hex.DecodeString(text) // an invalid name is too short
		if _, err := binary.Decode(key, binary.BigEndian, &p.key); err != nil || info.Size() == 0 {
			_ = s.fs.Remove(p.path) // else the next start does
			continue
		}
		p.size.Store(info.Size())
		p.counted, p.touched = info.Size(), min(info.ModTime().Unix(), s.now())
		s.mu.Lock()
		s.add(p)
		s.mu.Unlock()
	}
	return nil
}

// add and remove need mu.
func (s *parts) add(p *part) {
	s.byUser[p.key.User] = append(s.byUser[p.key.User], p)
	s.count++
	s.bytes.Add(p.counted)
}

func (s *parts) remove(p *part) {
	user := p.key.User
	s.byUser[user] = slices.DeleteFunc(s.byUser[user], func(other *part) bool { return other == p })
	if len(s.byUser[user]) == 0 {
		delete(s.byUser, user)
	}
	s.count--
	s.bytes.Add(-p.counted)
}

// find returns a user's largest part that matches, or nil. It needs mu.
func (s *parts) find(user parley.UserID, matches func(*part) bool) (found *part) {
	for _, p := range s.byUser[user] {
		if matches(p) && (found == nil || p.size.Load() > found.size.Load()) {
			found = p
		}
	}
	return found
}

// take gives h the part that choose returns, if any, once its older request has ended. choose runs under mu.
func (s *parts) take(ctx context.Context, h *holder, choose func() *part) (*part, *problem) {
	for {
		s.mu.Lock()
		p := choose()
		if p == nil || p.holder == nil {
			if p != nil {
				p.holder = h
			}
			s.mu.Unlock()
			return p, nil
		}
		older := p.holder
		s.mu.Unlock()
		older.end()
		select {
		case <-older.released:
		case <-time.After(takeoverWait):
			return nil, problemStoring
		case <-ctx.Done():
			return nil, problemStoring
		}
	}
}

// hold returns a ticket's part, which may be empty, until release. interrupt ends the request for a newer one.
func (s *parts) hold(ctx context.Context, g *grant, interrupt func()) (*part, *holder, *problem) {
	key, h := keyOf(g), &holder{interrupt: interrupt, released: make(chan struct{})}
	p, refusal := s.take(ctx, h, func() *part {
		p := s.find(key.User, func(p *part) bool { return p.ticket == g.media && p.key == key })
		if p == nil {
			name, _ := binary.Append(nil, binary.BigEndian, key) // its size is fixed
			path := s.fs.PathJoin(s.dir, hex.EncodeToString(name)+"."+rand.Text())
			p = &part{key: key, ticket: g.media, expires: g.expires, staged: &staged{path: path}}
			s.add(p)
		}
		return p
	})
	return p, h, refusal
}

// adopt exchanges an empty part for the one that another ticket has begun, if there is one.
func (s *parts) adopt(ctx context.Context, empty *part, h *holder) (*part, *problem) {
	p, refusal := s.take(ctx, h, func() *part {
		return s.find(empty.key.User, func(p *part) bool {
			return p.key == empty.key && p.size.Load() > 0 && !slices.Contains(p.former, empty.ticket)
		})
	})
	if p == nil {
		return empty, refusal
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	p.assign(empty.ticket, empty.expires)
	s.remove(empty)
	return p, nil
}

// assign gives a part to another ticket. It needs parts.mu.
func (p *part) assign(ticket parley.MediaID, expires int64) {
	p.former = append(p.former[max(len(p.former)+1-formerMax, 0):], p.ticket)
	p.ticket, p.expires = ticket, expires
}

// renew gives a new ticket the part of an expired one, and reports whether there was one. The expired ticket can no longer
// store a file, so the new one needs no quota.
func (s *parts) renew(g *grant) bool {
	key, now := keyOf(g), s.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.find(key.User, func(p *part) bool { return p.key == key && p.holder == nil && p.expires != 0 && p.expires <= now })
	if p != nil {
		p.assign(g.media, g.expires)
	}
	return p != nil
}

// begun returns how many bytes of a new ticket's file are already counted.
func (s *parts) begun(g *grant) int64 {
	key := keyOf(g)
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.find(key.User, func(p *part) bool { return p.key == key }); p != nil {
		return p.counted
	}
	return 0
}

// release ends a request's hold. An empty part is forgotten.
func (s *parts) release(p *part) {
	s.mu.Lock()
	h, size := p.holder, p.size.Load()
	s.bytes.Add(size - p.counted)
	p.holder, p.counted, p.touched = nil, size, s.now()
	var surplus *part
	switch {
	case size == 0 || s.closed:
		surplus = p
	case len(s.byUser[p.key.User]) > userPartsMax:
		surplus = idlest(nil, s.byUser[p.key.User], p)
	case s.count > partsMax:
		for _, others := range s.byUser {
			surplus = idlest(surplus, others, p)
		}
	}
	if surplus != nil {
		s.remove(surplus)
	}
	s.mu.Unlock()
	if surplus != nil && surplus.size.Load() > 0 {
		_ = s.fs.Remove(surplus.path) // else it expires after the next start
	}
	close(h.released)
}

// idlest returns the part that has been idle longest, of found and the others.
func idlest(found *part, others []*part, except *part) *part {
	for _, p := range others {
		if p != except && p.holder == nil && (found == nil || p.touched < found.touched) {
			found = p
		}
	}
	return found
}

// delete deletes the parts that match, and ends their requests. matches runs under mu.
func (s *parts) delete(ctx context.Context, matches func(*part) bool) (first error) {
	var found []*part
	s.mu.Lock()
	for _, list := range s.byUser {
		for _, p := range list {
			if matches(p) {
				found = append(found, p)
			}
		}
	}
	s.mu.Unlock()
	for _, want := range found {
		p, refusal := s.take(ctx, &holder{released: make(chan struct{})}, func() *part {
			return s.find(want.key.User, func(p *part) bool { return p == want && matches(p) })
		})
		if refusal != nil {
			first = cmp.Or(first, fmt.Errorf("%w: an upload is still being stored", parley.Unavailable))
		}
		if p != nil {
			first = cmp.Or(first, p.discard(s.fs))
			s.release(p)
		}
	}
	return first
}

func (s *parts) expire(ctx context.Context) error {
	now := s.now()
	return s.delete(ctx, func(p *part) bool { return p.holder == nil && now-p.touched >= partTime })
}

// close deletes the files of all parts, also of an earlier run, and keeps no further ones.
func (s *parts) close() error {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	return emptyDir(s.fs, s.dir, "")
}

// emptyDir deletes all entries of a directory except one.
func emptyDir(disk vfs.FS, dir, except string) error {
	names, err := disk.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, name := range names {
		if name != except {
			err = errors.Join(err, disk.RemoveAll(disk.PathJoin(dir, name)))
		}
	}
	return err
}
