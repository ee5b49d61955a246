package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/parleychat/parley/tiering/object"
)

// errCopiedDamage is about an object that has exactly the bytes that were uploaded.
var errCopiedDamage = fmt.Errorf("%w: the file was already corrupt in the data directory", ErrDamaged)

// checkObject reads the object of one of a backup's files. It checks it against the manifest, and against its own checksums
// as Create does, which releases up to 0.6.0 did not. An error that matches isGone says that the file is lost.
func (b *Backup) checkObject(ctx context.Context, s object.Store, f *File) error {
	found, err := inspectObject(ctx, s, f)
	if err != nil {
		return err
	}
	if found.recorded != "" {
		if attachment := b.file(strings.TrimSuffix(f.Path, attachmentRecord)); attachment != nil && !attachment.Damaged {
			found.damage = compareSums(attachment.SHA256, found.recorded)
		}
	}
	if record := b.file(f.Path + attachmentRecord); record != nil && !record.Damaged && isAttachment(f.Path) {
		other, err := inspectObject(ctx, s, record)
		if err != nil && !isGone(err) { // a lost record is a fault of its own
			return err
		}
		found.damage = compareSums(f.SHA256, other.recorded)
	}
	if found.damage != nil {
		return fmt.Errorf("%w: %w", errCopiedDamage, found.damage)
	}
	return nil
}

// inspectObject fails unless an object has the size and the SHA-256 of its file.
func inspectObject(ctx context.Context, s object.Store, f *File) (inspection, error) {
	body, err := s.Get(ctx, f.object(), 0, -1)
	if err != nil {
		return inspection{}, err
	}
	defer func() { _ = body.Close() }() // it was only read
	content := &endWatcher{r: body}
	found, err := inspect(f.Path, content, f.Size)
	surplus, _ := io.Copy(io.Discard, content) // to its end, where the store checks it
	switch {
	case errors.Is(content.end, object.ErrCorrupt):
		return inspection{}, errors.Join(f.mismatch(), content.end)
	case content.end != io.EOF: //nolint:errorlint // a lost connection can wrap io.EOF
		return inspection{}, fmt.Errorf("%s: %w", f.Path, content.end)
	case err != nil || surplus > 0 || found.sum != f.SHA256:
		return inspection{}, f.mismatch()
	}
	return found, nil
}

// endWatcher remembers why a reader has ended, which tells a short object from a lost connection.
type endWatcher struct {
	r   io.Reader
	end error
}

// Read implements io.Reader.
func (w *endWatcher) Read(b []byte) (n int, _ error) {
	if w.end == nil {
		n, w.end = w.r.Read(b)
	}
	return n, w.end
}

func (f *File) mismatch() error {
	return fmt.Errorf("%w: %s does not match its recorded size or checksum (object %s)", ErrDamaged, f.Path, f.object())
}

// file returns the file with a path, or nil.
func (b *Backup) file(path string) *File {
	i, found := slices.BinarySearchFunc(b.Files, path, func(f File, path string) int { return cmp.Compare(f.Path, path) })
	if !found {
		return nil
	}
	return &b.Files[i]
}
