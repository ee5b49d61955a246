package e2ee

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/internal/mls"
)

const (
	linkAgeMax = 24 * time.Hour // the server keeps a link's files this long
	linksMax   = 256            // codes and devices that are remembered
)

// pendingLink is the code that this device shows.
type pendingLink struct {
	archive.Link
	At    int64
	Spent bool `json:",omitempty"` // its archive was refused

	// The user's account key when the code was made, and when its number was last shown. A link must have the secret of both.
	Account, Numbered []byte `json:",omitempty"`
	Accepted          []byte `json:",omitempty"` // the SHA-256 of the index whose import has begun
}

func linkDir(device [16]byte) string { return "link/" + hex.EncodeToString(device[:]) + "/" }

// LinkCode returns the code that a new device shows, as text or as a QR code. A linked device passes it
// to Link, while this one calls AwaitLink. The code stays the same until it is used or a day old.
func (e *Encryption) LinkCode(ctx context.Context) (code string, err error) {
	err = e.supported(ctx, func(s *session) error {
		if err := s.joinAll(ctx); err != nil {
			return err
		}
		account, err := s.changeList(nil)
		if err != nil {
			return err
		}
		s.linkMu.Lock()
		defer s.linkMu.Unlock()
		p, err := s.pendingLink()
		outdated := p.Account != nil && !bytes.Equal(p.Account, account.Key) && p.Accepted == nil
		if err == nil && !p.Spent && !outdated && s.now().Sub(time.UnixMicro(p.At)) < linkAgeMax {
			code = p.Code()
			return nil
		}
		if err != nil && !errors.Is(err, ErrNoLinkCode) {
			return err
		}
		if err := s.deleteFiles(linkDir(s.login.Device)); err != nil {
			return err
		}
		keys, err := archive.NewKeys()
		if err != nil {
			return err
		}
		l := archive.Link{Keys: keys, User: s.hash, Device: s.login.Device, SignatureKey: [32]byte(s.key)}
		p = pendingLink{Link: l, At: s.now().UnixMicro(), Account: account.Key}
		code = p.Code()
		if !account.Listed {
			if err := s.store(awaitsHistoryKey, true); err != nil {
				return err
			}
		}
		return s.store(pendingLinkKey, p)
	})
	return code, err
}

// joinAll joins every group. The history of a link ends when its code is entered, and nobody resends
// a later message that the other device has read. A conversation that fails does not prevent the link.
func (s *session) joinAll(ctx context.Context) error {
	if err := s.await(ctx, s.synced); err != nil {
		return err
	}
	for _, id := range s.e.pinned() {
		w := s.worker(id)
		err := w.do(ctx, func() error {
			if err := w.open(); err != nil || w.state.Out || !w.outside() {
				return err
			}
			return w.reconcile(joinNow)
		})
		if err != nil && (ctx.Err() != nil || errors.Is(err, client.ErrInterrupted)) {
			return err
		}
	}
	return nil
}

// store writes or, for nil, deletes a record of the account.
func (s *session) store(key []byte, v any) error {
	return s.e.vault.write(mls.DeviceScope, func(t *txn) error {
		if v == nil {
			t.remove(key)
		} else {
			t.put(key, v)
		}
		return nil
	})
}

func (s *session) pendingLink() (p pendingLink, err error) {
	err = s.e.vault.view(mls.DeviceScope, func(t *txn) error {
		if !t.get(pendingLinkKey, &p) || p.SignatureKey != [32]byte(s.key) {
			return ErrNoLinkCode
		}
		return nil
	})
	return p, err
}

// DescribeLink returns the device that shows a code, so that the user can confirm it before Link.
// Its name comes from the server.
func (e *Encryption) DescribeLink(ctx context.Context, code string) (device client.DeviceState, err error) {
	l, err := archive.ParseLink(code)
	if err != nil {
		return device, fmt.Errorf("e2ee: %w", err)
	}
	err = e.supported(ctx, func(s *session) (err error) {
		device, _, err = s.checkLink(l)
		return err
	})
	return device, err
}

// usedCode identifies a code that must not be used again.
func usedCode(l archive.Link) []byte {
	sum := sha256.Sum256(l.Secret[:])
	return sum[:16]
}

// usedName is a file that tells the user's other devices that a code is used. It expires like the code.
func usedName(l archive.Link) string { return "link/used/" + hex.EncodeToString(usedCode(l)) }

// checkLink returns a code's device, and its export, which has parts if it was interrupted.
func (s *session) checkLink(l archive.Link) (client.DeviceState, *export, error) {
	if l.User != s.hash {
		return client.DeviceState{}, nil, ErrCodeOtherUser
	}
	if l.Device == s.login.Device {
		return client.DeviceState{}, nil, fmt.Errorf("%w: it is this device's own; enter it on a linked device", ErrCodeKind)
	}
	device, found, err := s.deviceState(l.Device)
	if err == nil && !found {
		err = fmt.Errorf("%w: its device is not among this user's; sign in on it again", ErrCodeOtherUser)
	}
	if err != nil {
		return device, nil, err
	}
	x := s.export(exportLink, l.Keys, linkDir(l.Device))
	files, err := s.listFiles("link/")
	if err != nil {
		return device, nil, err
	}
	return device, x, s.e.vault.view(mls.DeviceScope, func(t *txn) error {
		var used [][]byte
		t.get(usedCodesKey, &used)
		_, complete := files[x.Dir+indexName]
		_, marked := files[usedName(l)]
		x.resumed = x.resume(t) && whole(x.Parts, files)
		if slices.ContainsFunc(used, func(u []byte) bool { return slices.Equal(u, usedCode(l)) }) || marked || (complete && !x.resumed) {
			return ErrCodeUsed
		}
		return nil
	})
}

// Link gives the device that shows a code the user's identity and this device's history. Anyone who
// holds that device then reads both, so ask the user first. After an interruption, call it again with
// the same code. progress may be nil.
func (e *Encryption) Link(ctx context.Context, code string, progress func(Progress)) error {
	l, err := archive.ParseLink(code)
	if err != nil {
		return fmt.Errorf("e2ee: %w", err)
	}
	return e.exclusive(ctx, func(s *session) error {
		_, x, err := s.checkLink(l)
		if err != nil {
			return err
		}
		if account, err := s.changeList(nil); err != nil || !account.Holder {
			return cmp.Or(err, ErrNotLinked)
		}
		if !x.resumed {
			err = s.catchUpAll(ctx)
			if err == nil {
				err = e.vault.write(mls.DeviceScope, func(t *txn) error {
					x.begin(t)
					return nil
				})
			}
		}
		if err == nil {
			err = x.upload(ctx, progress)
		}
		if err != nil {
			return err
		}
		if err := s.completeLink(ctx, l, x); err != nil {
			return err
		}
		mark, err := archive.Encrypt(l.Recipient, nil)
		if err == nil {
			err = s.putFile(ctx, usedName(l), mark)
		}
		if err != nil { // the link itself has succeeded
			s.login.Logger.Warn("encryption: failed to mark a link code as used", "err", err)
		}
		return nil
	})
}

// completeLink signs the new device, and writes the index that it waits for.
func (s *session) completeLink(ctx context.Context, l archive.Link, x *export) error {
	account, err := s.changeList(func(a mls.Account) *listChange {
		if !a.Holder {
			return nil
		}
		return &listChange{add: [][]byte{l.SignatureKey[:]}}
	})
	if err != nil || !account.Holder {
		return cmp.Or(err, ErrNotLinked)
	}
	b, err := s.e.backup()
	if err != nil && !errors.Is(err, ErrNoBackup) {
		return err
	}
	keys := &b.Keys
	if err != nil || b.Unread { // the new device would count it as read
		keys = nil
	}
	if err := x.writeIndex(ctx, 1, keys); err != nil {
		return err
	}
	return s.e.vault.write(mls.DeviceScope, func(t *txn) error {
		var used [][]byte
		var linked []mls.Leaf
		t.get(usedCodesKey, &used)
		t.get(linkedKey, &linked)
		t.put(usedCodesKey, append(used[max(len(used)-linksMax+1, 0):], usedCode(l)))
		t.put(linkedKey, append(linked[max(len(linked)-linksMax+1, 0):], mls.Leaf{User: l.User, Device: l.Device, Key: l.SignatureKey[:]}))
		t.endExport(exportLink)
		return nil
	})
}
