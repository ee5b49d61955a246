package e2ee

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/internal/mls"
)

const (
	linkPollMin = 100 * time.Millisecond
	linkPollMax = 2 * time.Second
)

// AwaitLink waits until another device has passed this one's code to Link, and imports the user's identity
// and history. It returns ErrUntrustedLink, and imports nothing, if the sender does not have the user's account key.
// After an interruption, also by a restart, call it again. progress may be nil.
func (e *Encryption) AwaitLink(ctx context.Context, progress func(Progress)) error {
	checked := make(map[string]bool)
	return e.pollLink(ctx, func(s *session) error { return s.takeLink(ctx, progress, checked) })
}

// AwaitConfirmedLink is AwaitLink with a question. When a history has arrived, and before any of it is imported, it calls confirm
// with the code's LinkNumber. confirm reports whether the user sees the same number on the other device. If not, the result is
// ErrUnconfirmedLink, and the code is void. An import that has begun continues without a question, as it does if confirm is nil.
func (e *Encryption) AwaitConfirmedLink(ctx context.Context, confirm func(number string) bool, progress func(Progress)) error {
	if confirm == nil {
		return e.AwaitLink(ctx, progress)
	}
	var number string
	err := e.pollLink(ctx, func(s *session) error {
		p, _, err := s.readOffer(ctx)
		if err != nil || p.Accepted != nil {
			return err
		}
		number, err = s.showNumber(p.Link)
		return err
	})
	if err != nil {
		return err
	}
	if number == "" || confirm(number) {
		return e.AwaitLink(ctx, progress)
	}
	if err := context.Cause(ctx); err != nil { // the user has not answered
		return err
	}
	return cmp.Or(e.exclusive(ctx, (*session).endLink), ErrUnconfirmedLink)
}

// pollLink repeats f while it returns parley.NoMedia.
func (e *Encryption) pollLink(ctx context.Context, f func(*session) error) error {
	for pause := linkPollMin; ; pause = min(2*pause, linkPollMax) {
		if err := e.exclusive(ctx, f); !errors.Is(err, parley.NoMedia) {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// LinkNumber returns six digits for a link code, on the device that shows it or on a linked one.
// If both have the same, the new device takes the history only from a device with the same account key.
func (e *Encryption) LinkNumber(ctx context.Context, code string) (number string, err error) {
	l, err := archive.ParseLink(code)
	if err != nil {
		return "", fmt.Errorf("e2ee: %w", err)
	}
	err = e.supported(ctx, func(s *session) (err error) {
		if l.User != s.hash {
			return ErrCodeOtherUser
		}
		if l.Device == s.login.Device {
			number, err = s.showNumber(l)
			return err
		}
		if _, err := s.changeList(nil); err != nil {
			return err
		}
		var account mls.Account
		number, account, err = s.numberOf(l)
		if err == nil && !account.Holder { // the number would vouch for an account key of someone else
			number, err = "", ErrNotLinked
		}
		return err
	})
	return number, err
}

// numberOf returns a code's number, and the account that it stands for.
func (s *session) numberOf(l archive.Link) (number string, account mls.Account, err error) {
	err = s.e.vault.update(mls.DeviceScope, func(t *txn) (err error) {
		account, err = t.mls.Account()
		if err == nil && account.Key != nil {
			number, err = t.mls.LinkNumber(l.Secret[:])
		}
		return err
	})
	if err == nil && account.Key == nil {
		err = ErrNotLinked
	}
	return number, account, err
}

// showNumber returns the number of this device's code, and accepts only a link with the account key that the number stands for.
func (s *session) showNumber(l archive.Link) (string, error) {
	if _, err := s.changeList(nil); err != nil {
		return "", err
	}
	number, account, err := s.numberOf(l)
	if err != nil {
		return "", err
	}
	return number, s.changePending(l, func(p *pendingLink) {
		if p.Accepted == nil {
			p.Numbered = account.Key
		}
	})
}

// changePending changes the record of a code, or returns ErrNoLinkCode if this device no longer shows it.
func (s *session) changePending(l archive.Link, f func(*pendingLink)) error {
	s.linkMu.Lock()
	defer s.linkMu.Unlock()
	p, err := s.pendingLink()
	if err != nil || p.Secret != l.Secret {
		return cmp.Or(err, ErrNoLinkCode)
	}
	f(&p)
	return s.store(pendingLinkKey, p)
}

// spend has LinkCode make another code after a refused archive. The old device may have used this one, or a stranger seen it.
func (s *session) spend(l archive.Link) error {
	return s.changePending(l, func(p *pendingLink) { p.Spent = true })
}

func (s *session) linkImporter(p pendingLink) *importer {
	return &importer{s: s, archive: archive.Archive{Keys: p.Keys, User: s.hash}}
}

// readOffer returns the pending code and the index that one of the user's devices has written for it, or parley.NoMedia.
func (s *session) readOffer(ctx context.Context) (pendingLink, *index, error) {
	p, err := s.pendingLink()
	if err != nil {
		return p, nil, err
	}
	name := linkDir(p.Device) + indexName
	x, err := s.linkImporter(p).readIndex(ctx, name)
	// An import that has begun may have replaced the account key, whose secret then proves nothing.
	if err == nil && !bytes.Equal(x.sum, p.Accepted) {
		err = s.checkLinkSender(p, x)
	}
	if !badArchive(err) && !errors.Is(err, ErrUntrustedLink) {
		return p, x, err
	}
	if !errors.Is(err, ErrArchiveFormat) { // it would keep the user's device from linking
		s.report("delete a refused link", mls.DeviceScope, s.deleteFiles(name))
	}
	return p, nil, errors.Join(err, s.spend(p.Link))
}

// checkLinkSender checks that an archive has the account key. Anyone who has seen the code and has a token can write one without.
func (s *session) checkLinkSender(p pendingLink, x *index) error {
	trusted := true
	err := s.e.vault.update(mls.DeviceScope, func(t *txn) error {
		account, err := t.mls.Account()
		if err != nil {
			return err
		}
		keys := [][]byte{p.Account}
		if p.Account == nil { // a code of version 0.3
			keys[0] = account.Key
		}
		if p.Numbered != nil {
			keys = append(keys, p.Numbered)
		}
		return t.guard(x.accounts, func() (err error) {
			for i := 0; i < len(keys) && trusted && err == nil; i++ {
				trusted, err = t.mls.CheckAccounts(x.accounts, keys[i])
			}
			return err
		})
	})
	if rejected(err) || (err == nil && !trusted) {
		return ErrUntrustedLink
	}
	return err
}

// takeLink imports the archive for the pending code, or returns parley.NoMedia.
func (s *session) takeLink(ctx context.Context, progress reporter, checked map[string]bool) error {
	p, x, err := s.readOffer(ctx)
	if err != nil {
		return err
	}
	if err := s.changePending(p.Link, func(p *pendingLink) { p.Accepted = x.sum }); err != nil {
		return err
	}
	im := s.linkImporter(p)
	im.progress, im.checked = progress, checked
	if x.backup != nil {
		files, err := s.listBackups()
		if err != nil {
			return err
		}
		im.joins = &joining{keys: *x.backup, files: files}
	}
	err = im.run(ctx, []*index{x})
	if badArchive(err) {
		return errors.Join(err, s.spend(p.Link))
	}
	if err != nil {
		return err
	}
	return s.endLink()
}

// endLink forgets the pending code, and then deletes its archive. A code that outlived its archive would wait forever.
func (s *session) endLink() error {
	s.linkMu.Lock()
	defer s.linkMu.Unlock()
	if err := s.store(pendingLinkKey, nil); err != nil {
		return err
	}
	s.report("delete the files of a link", mls.DeviceScope, s.deleteFiles(linkDir(s.login.Device))) // or they expire
	return nil
}
