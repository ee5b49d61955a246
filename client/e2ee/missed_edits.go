package e2ee

import (
	"bytes"
	"slices"

	"github.com/parleychat/parley/wire"
)

// An archive lacks the edits that came after it was written, and a new device cannot decrypt them. It therefore asks for
// those messages although it has their earlier text, because a resend includes the latest edit. The same holds for a poll's closing.

// editsDue waits for the join, because every edit after it can be decrypted.
func (w *worker) editsDue() bool { return w.state.Imported && w.joined() && !w.s.importing.Load() }

// askForEdits compares the stored messages with the server's edits.
func (w *worker) askForEdits() error {
	if !w.editsDue() {
		return nil
	}
	err := w.eachAmendments(1, w.state.Top, 0, func(page *wire.Amendments) error {
		edits := slices.DeleteFunc(page.Amendments, func(a *wire.Amendment) bool { return authorsChange(a) == nil })
		if len(edits) == 0 {
			return nil
		}
		err := w.update(func(c *change) error { // before the group log brings edits that are newer than the page
			for _, a := range edits {
				c.followEdit(a.Seq, digest(authorsChange(a)))
			}
			return nil
		})
		if err != nil {
			return err
		}
		if err := w.catchUp(); err != nil { // the group log may have some of them
			return err
		}
		return w.update(func(c *change) error {
			for _, a := range edits {
				c.wantEdit(a.Seq, digest(authorsChange(a)))
			}
			return c.askAgain() // so that a decline from before the import does not end these requests
		})
	})
	if err != nil && !permanent(err) {
		return err
	}
	return w.set(func(st *state) { st.Imported = false })
}

// authorsChange returns the digest of a message's latest edit or of its poll's closing, or nil.
func authorsChange(a *wire.Amendment) []byte {
	switch {
	case a.Deleted:
		return nil
	case a.Body == nil:
		return closingDigest(a.Annotations)
	}
	d := digestOf(a.Body.Data)
	return d[:]
}

// followEdit makes the server's latest edit the latest here too, if it is stored. An archive may have given another order.
func (c *change) followEdit(seq uint64, d digest) {
	p, content := c.plaintext(seq, nil)
	edit, edited := c.plaintext(seq, d[:])
	if content == nil || edited.GetType() != wire.ContentType_CONTENT_EDIT || bytes.Equal(p.Edit, d[:]) {
		return
	}
	if edited.Kind == content.Kind && bytes.Equal(edited.Target, p.Digest) && bytes.Equal(edit.Sender, p.Sender) {
		p.Edit = d[:]
		c.keep(seq, nil, p)
	}
}

// wantEdit asks for a readable message unless it has the edit with a digest.
func (c *change) wantEdit(seq uint64, d digest) {
	p, content := c.plaintext(seq, nil)
	edit, _ := c.plaintext(seq, d[:])
	if content == nil || edit != nil || bytes.Equal(p.Digest, d[:]) || c.w.s.tooOld(p.At) {
		return
	}
	c.put(c.key(tableWanted, seqField(seq)), wanted{Sender: p.Sender, Digest: p.Digest, At: p.At, Edit: true, EditDigest: d[:]})
	c.state.Untold, c.state.Urgent = true, true
}

// takeEdit stores the edit in its author's checked answer. If that is not the wanted one, another of their devices may have it.
func (c *change) takeEdit(m *wire.ArchiveMessage, x wanted) {
	known := slices.ContainsFunc(m.Amendments, func(a *wire.ArchiveAmendment) bool {
		edit, _ := c.plaintext(m.Seq, a.Digest)
		return edit != nil
	})
	c.fill(m)
	if p, _ := c.plaintext(m.Seq, nil); p != nil && len(m.Amendments) > 0 && !known && bytes.Equal(p.Digest, m.Digest) {
		p.Edit = m.Amendments[len(m.Amendments)-1].Digest
		c.keep(m.Seq, nil, p)
	}
	c.outdate(span(m.Seq, m.Seq))
	if edit, _ := c.plaintext(m.Seq, x.EditDigest); edit != nil {
		c.endEditRequest(m.Seq)
	}
}

// endEditRequest stops asking for a message whose latest edit has arrived.
func (c *change) endEditRequest(seq uint64) {
	if x, _ := c.wanted(seq); x.Edit {
		c.remove(c.key(tableWanted, seqField(seq)))
		c.state.Untold = true
	}
}
