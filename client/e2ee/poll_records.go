package e2ee

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Votes and closings are stored like reactions, under their message's sequence and their digest.

// A closing has the number of voters and each option's count.
const (
	countSize  = 4
	closingMax = countSize * (1 + parley.PollOptionsMax)
)

func isAnnotation(c *wire.Content) bool {
	return c.GetType() == wire.ContentType_CONTENT_VOTE || c.GetType() == wire.ContentType_CONTENT_POLL_CLOSE
}

// annotationRecords returns the stored votes and closings of a message.
func (t *txn) annotationRecords(seq uint64) (all []*wire.ArchiveAmendment) {
	for key := range t.scanFrom(t.key(tableMessage, seqField(seq)), t.key(tableMessage, seqField(seq), []byte{0})) {
		d := bytes.Clone(key[keyFields+8:])
		if p, content := t.plaintext(seq, d); isAnnotation(content) {
			all = append(all, &wire.ArchiveAmendment{Sender: p.Sender, Digest: d, Content: content, At: p.At})
		}
	}
	return all
}

// onlyBy removes the annotations of other users, for which the author of a resend cannot vouch.
func onlyBy(sender []byte, all []*wire.ArchiveAmendment) []*wire.ArchiveAmendment {
	return slices.DeleteFunc(all, func(a *wire.ArchiveAmendment) bool { return !bytes.Equal(a.Sender, sender) })
}

// keepAnnotations stores votes and closings. Of each sender and type it keeps the latest two,
// because a push in flight may still name the earlier one.
func (c *change) keepAnnotations(seq uint64, fresh ...*wire.ArchiveAmendment) {
	if len(fresh) == 0 {
		return
	}
	for _, a := range fresh {
		known, _ := c.plaintext(seq, a.Digest)
		if !isAnnotation(a.Content) || checkContent(a.Content) != nil || (known != nil && known.At != 0) {
			continue
		}
		plain, err := (&wire.Content{Type: a.Content.Type, Data: a.Content.Data, Target: a.Content.Target}).MarshalVT()
		c.fail(err)
		c.keep(seq, a.Digest, &plaintext{Sender: a.Sender, Content: plain, At: a.At, Audience: a.Audience})
	}
	type source struct {
		sender string
		kind   wire.ContentType
	}
	kept := make(map[source]int)
	all := c.annotationRecords(seq)
	slices.SortFunc(all, func(a, b *wire.ArchiveAmendment) int { return cmp.Compare(b.At, a.At) })
	for _, a := range all {
		from := source{string(a.Sender), a.Content.Type}
		kept[from]++
		if kept[from] > 2 && a.At != 0 { // an own one has no time until the group log brings it
			c.remove(c.key(tableMessage, seqField(seq), a.Digest))
		}
	}
}
