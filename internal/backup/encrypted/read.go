package encrypted

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"

	"github.com/parleychat/parley/tiering/object"
)

// An encrypted object starts with intro and the ID of its key.
const (
	intro     = "age-encryption.org/v1\n-> " + stanzaType + " "
	introSize = len(intro) + idLength
)

// identify returns the ID of the key of an object with the given first bytes, or "".
func (s *Store) identify(ctx context.Context, name string, start []byte) (string, error) {
	id, ok := strings.CutPrefix(string(start), intro)
	if !ok || len(id) != idLength || strings.Trim(id, "0123456789abcdef") != "" {
		return "", nil
	}
	mayBeUpload := strings.HasPrefix(name, backupFiles) || strings.HasPrefix(name, shippedFiles)
	if _, err := s.keys.find(id, name); err == nil || !mayBeUpload {
		return id, nil
	}
	// A user can upload a file that starts like this, which must not stop the restore of an unencrypted backup.
	state, err := s.readState(ctx)
	if err != nil || (id != state.Key && !slices.Contains(state.Earlier, id)) {
		return "", err
	}
	return id, nil
}

// KeyOf returns the ID of the key of an object, or "" if it is not encrypted.
func (s *Store) KeyOf(ctx context.Context, name string) (string, error) {
	r, err := s.Store.Get(ctx, name, 0, int64(introSize))
	if err != nil {
		return "", err
	}
	start, err := io.ReadAll(r)
	if err := errors.Join(err, r.Close()); err != nil {
		return "", err
	}
	return s.identify(ctx, name, start)
}

// Get implements object.Store, for whole objects. It also reads those that are not encrypted.
func (s *Store) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if offset != 0 || length >= 0 {
		return nil, fmt.Errorf("read a range of the backup object %s: %w", name, errors.ErrUnsupported)
	}
	body, err := s.Store.Get(ctx, name, 0, -1)
	if err != nil {
		return nil, err
	}
	r := &reader{name: name, source: &source{ReadCloser: body}}
	if err := s.open(ctx, r); err != nil {
		return nil, errors.Join(err, body.Close())
	}
	return r, nil
}

// open leaves it to Read to report corruption, as other stores do.
func (s *Store) open(ctx context.Context, r *reader) error {
	buffered := bufio.NewReader(r.source)
	r.plain = buffered
	start, _ := buffered.Peek(introSize) // the source repeats its error
	id, err := s.identify(ctx, r.name, start)
	if err != nil || id == "" {
		return err
	}
	k, err := s.keys.find(id, r.name)
	if err == nil {
		r.plain, r.err = age.Decrypt(buffered, k.identity)
		return nil
	}
	_, r.err = io.CopyN(io.Discard, buffered, memoryMax)
	if errors.Is(r.err, object.ErrCorrupt) { // then the ID may be wrong too
		return nil
	}
	return err
}

// source remembers the error of a store, so that an outage is not taken for corruption.
type source struct {
	io.ReadCloser
	err error
}

// Read implements io.Reader.
func (s *source) Read(p []byte) (n int, _ error) {
	if s.err == nil {
		n, s.err = s.ReadCloser.Read(p)
	}
	return n, s.err
}

type reader struct {
	name   string
	source *source
	plain  io.Reader
	err    error
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (n int, _ error) {
	if r.err == nil {
		n, r.err = r.plain.Read(p)
	}
	switch {
	case r.err == nil:
		return n, nil
	case r.source.err != nil && r.source.err != io.EOF: //nolint:errorlint // a lost connection can wrap io.EOF
		return n, r.source.err
	case r.err == io.EOF: //nolint:errorlint // so can a truncated header
		return n, io.EOF
	}
	return n, fmt.Errorf("%w: cannot decrypt %s: %s", object.ErrCorrupt, r.name, r.err.Error())
}

// Close implements io.Closer.
func (r *reader) Close() error { return r.source.Close() }
