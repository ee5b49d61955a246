package e2ee

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"iter"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/wire"
)

const (
	partSize      = 1 << 20 // of a file's records, about
	amendmentsMax = 1 << 19 // bytes of one message's edits and reactions; the latest edit always fits
	dirtyMax      = 64      // spans of a conversation that await the next backup
	indexName     = "index"
)

// The kinds of export. Each has its own job and its own entries in tableExport.
const (
	exportLink    = 'l'
	exportChanges = 'c'
	exportAll     = 'a'
)

// job is the progress of an export.
type job struct {
	Secret [16]byte // of its archive
	Dir    string
	Parts  []part `json:",omitempty"`
}

// part is a file that was uploaded.
type part struct {
	Name           string
	SHA256         []byte
	Size, Messages uint64
}

// todo is what an export has left to do in a conversation.
type todo struct {
	Spans spans
	Begun bool `json:",omitempty"` // a part has its ledger
}

// export uploads the key store's messages as the parts of an archive.
type export struct {
	s       *session
	kind    byte
	archive archive.Archive
	resumed bool // the job was stored before
	job
}

func (s *session) export(kind byte, keys archive.Keys, dir string) *export {
	return &export{s: s, kind: kind, archive: archive.Archive{Keys: keys, User: s.hash}, job: job{Secret: keys.Secret, Dir: dir}}
}

func jobKey(kind byte) []byte { return append([]byte("account/job/"), kind) }

func todoKey(kind byte, id parley.ConversationID) []byte {
	return append([]byte{tableExport, kind}, id[:]...)
}

// whole reports whether the server has these parts.
func whole(parts []part, files map[string][]byte) bool {
	return !slices.ContainsFunc(parts, func(p part) bool { return !bytes.Equal(files[p.Name], p.SHA256) })
}

// resume continues the stored job if it is for the same archive, and reports whether it is.
func (x *export) resume(t *txn) bool {
	var stored job
	same := t.get(jobKey(x.kind), &stored) && stored.Secret == x.Secret && stored.Dir == x.Dir
	if same {
		x.job = stored
	}
	return same
}

// begin starts an export of every message.
func (x *export) begin(t *txn) {
	t.endExport(x.kind)
	x.Parts = nil
	t.put(jobKey(x.kind), x.job)
	for id, st := range t.states() {
		if st.Top > 0 {
			t.put(todoKey(x.kind, id), todo{Spans: span(1, st.Top)})
		}
	}
}

func (t *txn) endExport(kind byte) {
	t.remove(jobKey(kind))
	t.removeAll([]byte{tableExport, kind})
}

// markDirty notes messages for the next backup.
func (t *txn) markDirty(seqs spans) {
	var dirty spans
	t.get(t.key(tableDirty), &dirty)
	t.put(t.key(tableDirty), dirty.with(seqs).limit(dirtyMax))
}

// takeDirty adds what has changed to the export of changes. Later changes are noted again.
func (t *txn) takeDirty() {
	for key, value := range t.scan([]byte{tableDirty}) {
		var dirty spans
		var left todo
		id := parley.ConversationID(key[1:])
		t.decode(value, &dirty)
		t.get(todoKey(exportChanges, id), &left)
		t.put(todoKey(exportChanges, id), todo{Spans: left.Spans.with(dirty)})
		t.remove(key)
	}
}

// remaining returns what is left to do, and how many messages that is.
func (x *export) remaining() (ids []parley.ConversationID, messages int, err error) {
	var todos []todo
	err = x.s.e.vault.view(mls.DeviceScope, func(t *txn) error {
		for key, value := range t.scan([]byte{tableExport, x.kind}) {
			ids, todos = append(ids, parley.ConversationID(key[2:])), append(todos, todo{})
			t.decode(value, &todos[len(todos)-1])
		}
		return nil
	})
	for i := 0; i < len(ids) && err == nil; i++ {
		err = x.s.e.vault.view(ids[i], func(t *txn) error {
			for range t.sequences(todos[i].Spans) {
				messages++
			}
			return nil
		})
	}
	return ids, messages, err
}

// batch is the content of a part, and what is left to do after it.
type batch struct {
	records        []*wire.ArchiveRecord
	size, messages int
	seen           int // messages, including those that are left out
	left           map[parley.ConversationID]spans
}

// upload writes the remaining parts.
func (x *export) upload(ctx context.Context, progress reporter) error {
	ids, total, err := x.remaining()
	done := 0
	for _, p := range x.Parts {
		done += int(p.Messages)
	}
	total += done
	for progress.report(StepUpload, done, total); len(ids) > 0 && err == nil; {
		b := &batch{left: make(map[parley.ConversationID]spans)}
		for len(ids) > 0 && b.size < partSize {
			if err := x.s.e.vault.update(ids[0], func(t *txn) error { return x.collect(t, b) }); err != nil {
				return err
			}
			if len(b.left[ids[0]]) == 0 {
				ids = ids[1:]
			}
		}
		err = x.uploadPart(ctx, b)
		if err == nil {
			done += b.seen
			progress.report(StepUpload, done, total)
		}
	}
	return err
}

// collect adds a conversation's messages to a batch until it is full.
func (x *export) collect(t *txn, b *batch) (err error) {
	var left todo
	var st state
	t.get(todoKey(x.kind, t.id), &left)
	t.get(t.key(tableState), &st)
	head := &wire.ArchiveConversation{Conversation: bytes.Clone(t.id[:]), EncryptedSince: st.Since, Peer: st.Other}
	if !left.Begun {
		head.Ledger, err = t.mls.ExportLedger(t.id)
		if len(head.Ledger) > archive.RecordMax-partSize {
			head.Ledger = nil // the other device then declines to resend
		}
	}
	b.records, b.size, b.left[t.id] = append(b.records, &wire.ArchiveRecord{Conversation: head}), b.size+head.SizeVT(), nil
	pins := pinTimes{}
	for seq := range t.sequences(left.Spans) {
		if b.size >= partSize {
			b.left[t.id] = left.Spans.within(seq, everything[0].To)
			break
		}
		b.seen++
		if m := t.record(seq, pins); m != nil {
			b.records, b.size, b.messages = append(b.records, &wire.ArchiveRecord{Message: m}), b.size+m.SizeVT(), b.messages+1
		}
	}
	return err
}

// sequences yields the sequences in some spans that have a message, an edit or a reaction.
func (t *txn) sequences(in spans) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		prefix := t.key(tableMessage)
		for _, x := range in {
			for seq := x.From; ; seq++ {
				key, _ := t.tx.seek(t.key(tableMessage, seqField(seq)))
				if !bytes.HasPrefix(key, prefix) {
					return
				}
				seq = binary.BigEndian.Uint64(key[keyFields:])
				if seq > x.To {
					break
				}
				if !yield(seq) {
					return
				}
			}
		}
	}
}

// record returns what is stored for a sequence, or nil if it is invalid or has a timer.
func (t *txn) record(seq uint64, pins pinTimes) *wire.ArchiveMessage {
	m := &wire.ArchiveMessage{Seq: seq}
	p, content := t.plaintext(seq, nil)
	var latest []*wire.ArchiveAmendment
	if p != nil {
		if sender, _ := t.member(p.Sender); content == nil || content.Timer > 0 || (sender.Stranger && seq >= sender.Unlisted) {
			return nil
		}
		m.At, m.Sender, m.Digest, m.Content, m.Audience = p.At, p.Sender, p.Digest, content, p.Audience
		m.LateUsers = pins.lateUsers(t, p)
	}
	size := 0
	for key := range t.scanFrom(t.key(tableMessage, seqField(seq)), t.key(tableMessage, seqField(seq), []byte{0})) {
		d := key[keyFields+8:]
		stored, content := t.plaintext(seq, d)
		a := &wire.ArchiveAmendment{Sender: stored.Sender, Digest: d, Content: content, At: stored.At, Audience: stored.Audience}
		if isAnnotation(content) {
			m.Annotations = append(m.Annotations, a)
			continue
		}
		size += a.SizeVT()
		switch {
		case p == nil && content.GetType() == wire.ContentType_CONTENT_EDIT: // its message may have a timer
		case p != nil && bytes.Equal(d, p.Edit):
			latest = append(latest, a)
		case size <= amendmentsMax:
			m.Amendments = append(m.Amendments, a)
		}
	}
	m.Amendments = append(m.Amendments, latest...)
	if m.Content == nil && len(m.Amendments) == 0 {
		return nil
	}
	return m
}

// uploadPart uploads a batch, and stores the progress.
func (x *export) uploadPart(ctx context.Context, b *batch) error {
	next := x.job
	if b.messages > 0 || b.size >= partSize {
		var random [8]byte
		_, _ = rand.Read(random[:]) // it never fails
		name := x.Dir + hex.EncodeToString(random[:])
		file, err := x.archive.Seal(name, 0, x.s.now(), b.records)
		if err == nil {
			err = x.s.putFile(ctx, name, file)
		}
		if err != nil {
			return err
		}
		sum := sha256.Sum256(file)
		next.Parts = append(next.Parts, part{Name: name, SHA256: sum[:], Size: uint64(len(file)), Messages: uint64(b.messages)})
	}
	x.job = next
	return x.s.e.vault.write(mls.DeviceScope, func(t *txn) error {
		t.put(jobKey(x.kind), x.job)
		for id, left := range b.left {
			if len(left) == 0 {
				t.remove(todoKey(x.kind, id))
			} else {
				t.put(todoKey(x.kind, id), todo{Spans: left, Begun: true})
			}
		}
		return nil
	})
}

// writeIndex completes the archive. backup is how to add to the user's backup, or nil.
func (x *export) writeIndex(ctx context.Context, number uint64, backup *archive.Keys) error {
	var accounts []byte
	err := x.s.e.vault.update(mls.DeviceScope, func(t *txn) (err error) {
		accounts, err = t.mls.ExportAccounts()
		return err
	})
	if err != nil {
		return err
	}
	records := []*wire.ArchiveRecord{{Accounts: accounts}}
	if backup != nil {
		records = append(records, &wire.ArchiveRecord{Backup: &wire.ArchiveBackup{Recipient: backup.Recipient, Secret: backup.Secret[:]}})
	}
	for _, p := range x.Parts {
		entry := &wire.ArchivePart{Name: p.Name, Sha256: p.SHA256, Size: p.Size, Messages: p.Messages}
		records = append(records, &wire.ArchiveRecord{Part: entry})
	}
	file, err := x.archive.Seal(x.Dir+indexName, number, x.s.now(), records)
	if err != nil {
		return err
	}
	return x.s.putFile(ctx, x.Dir+indexName, file)
}
