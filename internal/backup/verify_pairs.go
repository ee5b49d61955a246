package backup

import (
	"context"
	"errors"
	"slices"
)

// If an attachment differs from the checksum in its record, either may be corrupt. The one that matches its counterpart in
// another backup is intact, and must not be reported, because the operator deletes what is.

// attachmentPair is an attachment with its record.
type attachmentPair struct{ attachment, record *File }

// notePairs adds the pairs of a backup that no earlier one has to v.pairs.
func (v *verification) notePairs(b *Backup) {
	for i := range b.Files {
		if !isAttachment(b.Files[i].Path) {
			continue
		}
		p := attachmentPair{&b.Files[i], b.file(b.Files[i].Path + attachmentRecord)}
		if p.record == nil {
			continue
		}
		attachment, record := p.attachment.object(), p.record.object()
		if !slices.ContainsFunc(v.pairs[record], func(known attachmentPair) bool { return known.attachment.object() == attachment }) {
			v.pairs[attachment], v.pairs[record] = append(v.pairs[attachment], p), append(v.pairs[record], p)
		}
	}
}

// blame reports a fault that was found in an object. If the object is the intact half of a pair, it reports the other halves.
func (v *verification) blame(ctx context.Context, name string, fault error) error {
	intact, others := false, []string(nil)
	for i := 0; errors.Is(fault, errCopiedDamage) && i < len(v.pairs[name]); i++ {
		p := v.pairs[name][i]
		found, err := inspectObject(ctx, v.store, p.record)
		switch {
		case isGone(err): // a fault of its own
		case err != nil:
			return err
		case found.recorded == p.attachment.SHA256:
			intact = true
		case found.recorded != "" && name == p.record.object():
			others = append(others, p.attachment.object())
		case found.recorded != "":
			others = append(others, p.record.object())
		}
	}
	if !intact {
		others = []string{name}
	}
	for _, corrupt := range others {
		if v.needed[corrupt] != nil { // else it is reported already
			v.flaw(corrupt, fault)
		}
	}
	return nil
}
