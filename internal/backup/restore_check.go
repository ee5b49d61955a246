package backup

import (
	"errors"
	"fmt"
)

// checkRestored notes a restored file that fails its own checksums. Attachments are left to checkAttachments.
func (r *restore) checkRestored(f *File) error {
	if isAttachment(f.Path) {
		return nil
	}
	h, err := r.fs.Open(r.path(f.Path))
	if err != nil {
		return err
	}
	found, err := inspect(f.Path, h, f.Size)
	if err := errors.Join(err, h.Close()); err != nil {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	if f.Damaged || found.damage != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.corrupt = append(r.corrupt, f.Path)
	}
	return nil
}

// checkAttachments notes the restored attachments that differ from their records. They stay, because the record may be the corrupt half.
func (r *restore) checkAttachments(b *Backup) {
	for i := range b.Files {
		f := &b.Files[i]
		if !isAttachment(f.Path) || r.lost[f.Path] {
			continue
		}
		recorded := ""
		if record := b.file(f.Path + attachmentRecord); record != nil && !record.Damaged {
			recorded = recordedSum(r.fs, r.dir, f.Path)
		}
		if f.Damaged || compareSums(f.SHA256, recorded) != nil {
			r.corrupt = append(r.corrupt, f.Path)
		}
	}
}
