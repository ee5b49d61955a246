package archive

import (
	"bytes"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"filippo.io/age"

	"github.com/parleychat/parley/wire"
)

// Errors of a file.
var (
	ErrDamaged  = errors.New("the archive is damaged or truncated")
	ErrTooLarge = errors.New("the archive is too large")
	ErrOlder    = errors.New("the archive is older than expected")
	ErrFormat   = errors.New("the archive has a newer format; upgrade the application")
)

// The limits of an archive, in bytes.
const (
	FileMax   = 8 << 20
	RecordMax = 6 << 20
)

const version = 1

// Encrypt returns an age file of records.
func Encrypt(recipient string, records []*wire.ArchiveRecord) ([]byte, error) {
	to, err := age.ParseX25519Recipient(recipient)
	if err != nil {
		return nil, err
	}
	var file bytes.Buffer
	w, err := age.Encrypt(&file, to)
	if err != nil {
		return nil, err
	}
	for _, r := range records {
		b, err := r.MarshalVT()
		if err == nil && len(b) > RecordMax {
			err = fmt.Errorf("%w: a record has %d bytes, limit is %d", ErrTooLarge, len(b), RecordMax)
		}
		if err == nil {
			_, err = w.Write(append(binary.AppendUvarint(nil, uint64(len(b))), b...))
		}
		if err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	if file.Len() > FileMax {
		return nil, fmt.Errorf("%w: a file has %d bytes, limit is %d", ErrTooLarge, file.Len(), FileMax)
	}
	return file.Bytes(), nil
}

// Decrypt returns the records of an age file whose sender the caller has authenticated.
func Decrypt(identity string, file []byte) ([]*wire.ArchiveRecord, error) {
	plain, err := decrypt(identity, file)
	if err != nil {
		return nil, err
	}
	return readRecords(plain)
}

func decrypt(identity string, file []byte) ([]byte, error) {
	if len(file) > FileMax {
		return nil, fmt.Errorf("%w: a file exceeds %d bytes", ErrTooLarge, FileMax)
	}
	key, err := age.ParseX25519Identity(identity)
	if err != nil {
		return nil, err
	}
	var plain []byte
	r, err := age.Decrypt(bytes.NewReader(file), key)
	if err == nil {
		plain, err = io.ReadAll(r)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %.200s", ErrDamaged, err.Error())
	}
	return plain, nil
}

func readRecord(plain []byte) (r *wire.ArchiveRecord, rest []byte, err error) {
	size, n := binary.Uvarint(plain)
	switch {
	case size > RecordMax:
		return nil, nil, fmt.Errorf("%w: a record has %d bytes, limit is %d", ErrTooLarge, size, RecordMax)
	case n <= 0 || size > uint64(len(plain)-n):
		return nil, nil, fmt.Errorf("%w: a record is incomplete", ErrDamaged)
	}
	r = &wire.ArchiveRecord{}
	if err := r.UnmarshalVT(plain[n:][:size]); err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return r, plain[n:][size:], nil
}

func readRecords(plain []byte) (records []*wire.ArchiveRecord, err error) {
	for len(plain) > 0 {
		var r *wire.ArchiveRecord
		r, plain, err = readRecord(plain)
		if err != nil {
			return nil, err
		}
		records = append(records, r)
	}
	return records, nil
}

// Archive is the files of one link or backup.
type Archive struct {
	Keys
	User [16]byte
}

// Seal returns a file with a header and records. number is 0 except in an index.
func (a Archive) Seal(name string, number uint64, at time.Time, records []*wire.ArchiveRecord) ([]byte, error) {
	h := &wire.ArchiveHeader{Version: version, Secret: a.Secret[:], User: a.User[:], Name: name, Number: number, At: at.UnixMicro()}
	return Encrypt(a.Recipient, append([]*wire.ArchiveRecord{{Header: h}}, records...))
}

// Open checks that a file belongs to the archive under a name, and returns what Seal was given.
func (a Archive) Open(name string, file []byte) (*wire.ArchiveHeader, []*wire.ArchiveRecord, error) {
	plain, err := decrypt(a.Identity, file)
	if err != nil {
		return nil, nil, err
	}
	first, rest, err := readRecord(plain)
	if err != nil {
		return nil, nil, err
	}
	h := first.Header
	switch {
	case h.GetVersion() == 0:
		return nil, nil, fmt.Errorf("%w: it has no header", ErrDamaged)
	case h.Version > version:
		return nil, nil, fmt.Errorf("%w: version %d", ErrFormat, h.Version)
	case subtle.ConstantTimeCompare(h.Secret, a.Secret[:]) != 1:
		return nil, nil, fmt.Errorf("%w: it was made for another code", ErrOlder)
	case !bytes.Equal(h.User, a.User[:]):
		return nil, nil, fmt.Errorf("%w: it belongs to another user", ErrDamaged)
	case h.Name != name:
		return nil, nil, fmt.Errorf("%w: it was stored as %.128q", ErrDamaged, h.Name)
	}
	records, err := readRecords(rest)
	return h, records, err
}
