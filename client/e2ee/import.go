package e2ee

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/wire"
)

// index is the first file of one device's directory.
type index struct {
	*wire.ArchiveHeader
	sum      []byte // the SHA-256 of its file
	accounts []byte
	backup   *archive.Keys
	parts    []*wire.ArchivePart
}

// importer reads a link or a backup.
type importer struct {
	s        *session
	archive  archive.Archive
	backup   bool     // and not a link
	joins    *joining // the backup to add to afterwards, or nil
	progress reporter
	checked  map[string]bool // parts, by hash; it outlives a connection
}

func importedKey(hash []byte) []byte { return append([]byte("account/imported/"), hash...) }
func numberKey(name string) []byte   { return []byte("account/number/" + name) }

func damaged(name, format string, args ...any) error {
	return fmt.Errorf("%w: %s: %s", ErrArchiveDamaged, name, fmt.Sprintf(format, args...))
}

// readIndex downloads and checks an index.
func (im *importer) readIndex(ctx context.Context, name string) (*index, error) {
	file, err := im.s.getFile(ctx, name)
	if err != nil {
		return nil, err
	}
	header, records, err := im.archive.Open(name, file)
	if err != nil {
		return nil, fmt.Errorf("e2ee: %s: %w", name, err)
	}
	sum := sha256.Sum256(file)
	x := &index{ArchiveHeader: header, sum: sum[:]}
	for _, r := range records {
		switch {
		case r.Accounts != nil:
			x.accounts = r.Accounts
		case r.Part != nil:
			r.Part.Name = path.Join(path.Dir(name), path.Base(r.Part.Name))
			x.parts = append(x.parts, r.Part)
		case r.Backup != nil && (len(r.Backup.Secret) != 16 || !archive.ValidRecipient(r.Backup.Recipient)):
			return nil, damaged(name, "the backup's keys are malformed")
		case r.Backup != nil:
			x.backup = &archive.Keys{Recipient: r.Backup.Recipient, Secret: [16]byte(r.Backup.Secret)}
		}
	}
	return x, im.s.e.vault.view(mls.DeviceScope, func(t *txn) error {
		var known uint64
		if t.get(numberKey(name), &known); im.backup && header.Number < known {
			return fmt.Errorf("%w: %s has number %d, and this device has seen %d", ErrArchiveOlder, name, header.Number, known)
		}
		return nil
	})
}

// stretch is the messages of one conversation in a part.
type stretch struct {
	*wire.ArchiveConversation
	messages []*wire.ArchiveMessage
}

// readPart downloads and checks a part.
func (im *importer) readPart(ctx context.Context, p *wire.ArchivePart) (stretches []stretch, err error) {
	if p.Size > archive.FileMax {
		return nil, fmt.Errorf("%w: %s has %d bytes, limit is %d", ErrArchiveTooLarge, p.Name, p.Size, archive.FileMax)
	}
	file, err := im.s.getFile(ctx, p.Name)
	if errors.Is(err, parley.NoMedia) {
		return nil, damaged(p.Name, "the file is missing")
	} else if err != nil {
		return nil, err
	}
	if sum := sha256.Sum256(file); !bytes.Equal(sum[:], p.Sha256) {
		return nil, damaged(p.Name, "its hash is wrong; it has %d of %d bytes", len(file), p.Size)
	}
	_, records, err := im.archive.Open(p.Name, file)
	if err != nil {
		return nil, fmt.Errorf("e2ee: %s: %w", p.Name, err)
	}
	for _, r := range records {
		if c := r.Conversation; c != nil {
			badPeer := len(c.Peer) != 0 && len(c.Peer) != len(mls.UserHash{})
			if _, ok := encryptable(c.Conversation); !ok || c.EncryptedSince == 0 || badPeer {
				return nil, damaged(p.Name, "a conversation is malformed")
			}
			stretches = append(stretches, stretch{ArchiveConversation: c})
		}
		if r.Message == nil {
			continue
		}
		if len(stretches) == 0 {
			return nil, damaged(p.Name, "a message has no conversation")
		}
		if checkRecord(r.Message) != nil { // another SDK may have accepted it, and it must not block the rest
			continue
		}
		last := &stretches[len(stretches)-1]
		last.messages = append(last.messages, r.Message)
	}
	return stretches, nil
}

// checkRecord applies to a message from another device the rules for a decrypted one.
func checkRecord(m *wire.ArchiveMessage) error {
	check := func(sender, d []byte, c *wire.Content, types ...wire.ContentType) error {
		if len(sender) != len(mls.UserHash{}) || len(d) != len(digest{}) || c == nil || !slices.Contains(types, c.Type) {
			return errors.New("its sender, digest or type is malformed")
		}
		return checkContent(c)
	}
	badAudience := len(m.Audience) != 0 && len(m.Audience) != len(mls.Audience{})
	if m.Seq == 0 || m.Seq > math.MaxInt64 || badAudience {
		return errors.New("its sequence or audience is malformed")
	}
	for _, a := range m.Amendments {
		if err := check(a.Sender, a.Digest, a.Content, wire.ContentType_CONTENT_EDIT, wire.ContentType_CONTENT_REACTION); err != nil {
			return err
		}
	}
	for _, a := range m.Annotations { // fill skips the types of later versions
		if len(a.Sender) != len(mls.UserHash{}) || len(a.Digest) != len(digest{}) {
			return errors.New("an annotation's sender or digest is malformed")
		}
	}
	if m.Content == nil {
		return nil
	}
	return check(m.Sender, m.Digest, m.Content, wire.ContentType_CONTENT_MESSAGE)
}

// run checks every part, and only then imports them. Each is downloaded twice, so that memory stays flat.
func (im *importer) run(ctx context.Context, indexes []*index) error {
	s := im.s
	var parts []*wire.ArchivePart
	imported, total := 0, 0
	err := s.e.vault.view(mls.DeviceScope, func(t *txn) error {
		for _, x := range indexes {
			for _, p := range x.parts {
				total += int(p.Messages)
				if t.getBytes(importedKey(p.Sha256)) != nil {
					imported += int(p.Messages)
				} else {
					parts = append(parts, p)
				}
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	done := imported
	for _, p := range parts {
		done += int(p.Messages)
		if im.checked[string(p.Sha256)] {
			continue
		}
		if _, err := im.readPart(ctx, p); err != nil {
			return err
		}
		im.checked[string(p.Sha256)] = true
		im.progress.report(StepCheck, done, total)
	}
	err = s.whileImporting(func() error {
		if err := im.importIdentity(indexes); err != nil {
			return err
		}
		return im.importParts(ctx, parts, imported, total)
	})
	if err != nil {
		return err
	}
	return im.finish(ctx, indexes)
}

// whileImporting holds back changes of the client's messages, and requests for what the archive is about to bring.
func (s *session) whileImporting(f func() error) error {
	s.importing.Store(true)
	defer func() {
		s.importing.Store(false)
		for _, id := range s.e.pinned() {
			s.worker(id).followAccount() // like every task, it ends with planChores
		}
	}()
	return f()
}

func (im *importer) importParts(ctx context.Context, parts []*wire.ArchivePart, done, total int) error {
	s := im.s
	im.progress.report(StepImport, done, total)
	for _, p := range parts {
		stretches, err := im.readPart(ctx, p)
		for i := 0; i < len(stretches) && err == nil; i++ {
			w := s.worker(parley.ConversationID(stretches[i].Conversation))
			err = w.do(ctx, func() error { return w.importStretch(stretches[i], im.backup && im.joins != nil) })
		}
		if err != nil {
			return err
		}
		err = s.e.vault.write(mls.DeviceScope, func(t *txn) error {
			t.put(importedKey(p.Sha256), true)
			return nil
		})
		if err != nil {
			return err
		}
		done += int(p.Messages)
		im.progress.report(StepImport, done, total)
	}
	return nil
}

// importIdentity imports the pins and the backup's keys, and lists this device if it gets the account key.
func (im *importer) importIdentity(indexes []*index) error {
	s := im.s
	if _, err := s.changeList(nil); err != nil { // an imported secret counts only if it is the current key's
		return err
	}
	slices.SortFunc(indexes, func(a, b *index) int { return cmp.Compare(b.At, a.At) })
	var replaced []mls.UserHash
	err := s.e.vault.update(mls.DeviceScope, func(t *txn) error {
		for i, x := range indexes {
			users, err := t.importAccounts(x, im.backup)
			if err != nil {
				return err
			}
			if i == 0 { // the user has had a notice of what only an older index lacks
				replaced = users
			}
		}
		t.put(pinsImportedKey, s.now().UnixMicro())
		for _, user := range replaced {
			s.noticeIdentity(t, user)
		}
		s.followUsers(t, []mls.UserHash{s.hash}) // the device may hold the account key now, and have other pins
		if im.joins != nil {
			t.joinBackup(im.joins, s.ownBackupDir(im.joins.keys.Recipient))
		}
		return nil
	})
	if err != nil {
		return err
	}
	defer s.host.Changed(mls.DeviceScope)
	_, err = s.changeList(nil)
	return err
}

// finish waits until the client shows the messages, and replaces an account key that a revoked device has.
func (im *importer) finish(ctx context.Context, indexes []*index) error {
	s := im.s
	for _, id := range s.e.pinned() {
		w := s.worker(id)
		if err := w.do(ctx, w.refresh); err != nil {
			return err
		}
		s.host.Changed(id)
	}
	err := s.changeAccount(func(t *txn) {
		t.remove(awaitsHistoryKey)
		if im.joins != nil {
			t.markRead(im.joins.keys)
		}
		for _, x := range indexes {
			if im.backup {
				t.put(numberKey(x.Name), x.Number)
			}
		}
	})
	if err != nil {
		return err
	}
	if err := s.withdrawLogout(); err != nil {
		return err
	}
	if err := s.dropRevoked(ctx, false); err != nil {
		return err
	}
	signal(s.e.dirty)
	signal(s.imported)
	return s.e.vault.write(mls.DeviceScope, func(t *txn) error {
		t.removeAll(importedKey(nil))
		return nil
	})
}

func (t *txn) importAccounts(x *index, fromBackup bool) (replaced []mls.UserHash, err error) {
	if len(x.accounts) == 0 {
		return nil, nil
	}
	merge := t.mls.ImportAccounts
	if fromBackup {
		merge = t.mls.RestoreAccounts
	}
	err = t.guard(x.accounts, func() (err error) {
		replaced, err = merge(x.accounts)
		return err
	})
	if rejected(err) {
		err = damaged(x.Name, "%v", err)
	}
	return replaced, err
}

// importStretch stores the messages that this device lacks, and deletes those that are gone from the server.
func (w *worker) importStretch(s stretch, backedUp bool) error {
	w.s.e.pin(w.id, s.EncryptedSince)
	if err := w.open(); err != nil {
		return err
	}
	if slices.ContainsFunc(s.messages, func(m *wire.ArchiveMessage) bool { return m.Seq > w.state.Seq }) {
		if err := w.catchUp(); err != nil && !permanent(err) {
			return err
		}
	}
	current, err := w.fetchState()
	if err != nil && !permanent(err) {
		return err
	}
	left := errors.Is(err, parley.NotMember) || current.GetLeft()
	slices.SortStableFunc(s.messages, func(a, b *wire.ArchiveMessage) int { return cmp.Compare(a.Seq, b.Seq) })
	err = w.update(func(c *change) error {
		st := &c.state
		st.Archived = st.Archived || left
		if len(s.Peer) > 0 && w.id.IsDirect() { // the other device has known the peer for longer
			st.Other = s.Peer
		}
		if len(s.Ledger) > 0 {
			merge := func() error { return c.mls.ImportLedger(c.id, s.Ledger) }
			if backedUp {
				merge = func() error { return c.mls.RestoreLedger(c.id, s.Ledger, max(current.GetLast(), st.Seq)) }
			}
			if err := c.guard(s.Ledger, merge); err != nil && !rejected(err) {
				return err
			}
			c.recountLater(everything) // it may report messages of earlier parts as unseen
		}
		var filled, touched spans
		for _, m := range s.messages {
			// A later sequence is from before the server was restored, and will be another message's.
			if m.Seq > st.Seq {
				continue
			}
			if c.fill(m) {
				filled.push(m.Seq, false)
			}
			c.importAudiences(m)
		}
		touched = spans(nil).with(c.kept)
		if backedUp {
			c.kept = nil
		}
		c.found(filled)
		if len(touched) > 0 {
			c.outdate(touched)
			st.Imported, st.CheckResponses = true, true
			st.Unswept, st.Review = st.Unswept.with(touched), st.Review || st.Members == 0
			st.Lacking, st.Recount = st.Lacking.with(touched.within(1, st.Counted)), true
			c.removeAll(c.key(tableDirect)) // those requests were answered without these messages
			c.reopenRequests(func(r *request) bool {
				r.Answered = [answersMax]spans{}
				return true
			})
		}
		return nil
	})
	if err != nil {
		return err
	}
	return w.refresh()
}

// fill stores what this device lacks of a checked record, and reports whether that included the message.
func (c *change) fill(m *wire.ArchiveMessage) (filled bool) {
	p, content := c.plaintext(m.Seq, nil)
	x, isWanted := c.wanted(m.Seq)
	switch {
	case p != nil && ((p.Expires > 0 && content == nil) || (m.Content != nil && !bytes.Equal(p.Digest, m.Digest))),
		m.Content != nil && (m.Seq <= c.state.Since || (isWanted && !bytes.Equal(x.Digest, m.Digest))):
		return false
	case m.Content != nil && content == nil:
		plain, err := m.Content.MarshalVT()
		c.fail(err)
		p, filled = &plaintext{Sender: m.Sender, Content: plain, At: m.At, Digest: m.Digest}, true
		if bytes.Equal(m.Sender, c.w.s.hash[:]) {
			p.takeAudience(m)
		}
		c.keepMessage(m.Seq, p, m.Content, false)
	}
	c.keepAnnotations(m.Seq, m.Annotations...)
	var edit []byte
	for _, a := range m.Amendments {
		if c.getBytes(c.key(tableMessage, seqField(m.Seq), a.Digest)) == nil {
			plain, err := a.Content.MarshalVT()
			c.fail(err)
			c.keep(m.Seq, a.Digest, &plaintext{Sender: a.Sender, Content: plain, At: a.At, Audience: a.Audience})
		}
		if a.Content.Type == wire.ContentType_CONTENT_EDIT {
			edit = a.Digest
		}
	}
	if p == nil || edit == nil || bytes.Equal(edit, p.Edit) {
		return filled
	}
	if p.Edit == nil || slices.ContainsFunc(m.Amendments, func(a *wire.ArchiveAmendment) bool {
		return bytes.Equal(a.Digest, p.Edit) // otherwise this device has seen a later edit
	}) {
		p.Edit = edit
		c.keep(m.Seq, nil, p)
	}
	return filled
}
