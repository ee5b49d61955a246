package e2ee

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"time"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/layer"
	"github.com/parleychat/parley/wire"
)

const (
	fileKeySize = 32
	tagSize     = 16
	fileMax     = 1 << 30 // bytes of an encrypted attachment, which is held in memory

	// unsentMax is how long the key of an upload is kept. The server keeps the file for a day.
	unsentMax = 7 * 24 * time.Hour
)

// fileCipher returns AES-256-GCM and its nonce, which can be zero because each key encrypts one plaintext.
func fileCipher(key []byte) (cipher.AEAD, []byte, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, nil, err
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		return nil, nil, err
	}
	return aead, make([]byte, aead.NonceSize()), nil
}

func readAll(r io.Reader, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err == nil && len(data) > limit {
		err = refuse(parley.TooLarge, "file exceeds %d bytes", limit)
	}
	return data, err
}

func (h hook) Upload(
	id parley.ConversationID, mediaType string, r io.Reader, put func([]byte) (parley.MediaID, error),
) (parley.MediaID, error) {
	if len(mediaType) > typeMax || !utf8.ValidString(mediaType) {
		return parley.MediaID{}, refuse(parley.BadRequest, "type %.120q must be valid UTF-8 of at most %d bytes", mediaType, typeMax)
	}
	data, err := readAll(r, fileMax-tagSize)
	if err != nil {
		return parley.MediaID{}, fmt.Errorf("e2ee: upload: %w", err)
	}
	f := file{Key: make([]byte, fileKeySize), Type: mediaType}
	_, _ = rand.Read(f.Key) // it never fails

	var unfinished []byte // the key of its record
	if len(data)+tagSize > layer.Piece {
		err = h.vault.write(id, func(t *txn) error {
			f.Key, unfinished = t.uploadKey(sha256.Sum256(data), f.Key)
			return nil
		})
		if err != nil {
			return parley.MediaID{}, err
		}
	}
	aead, nonce, err := fileCipher(f.Key)
	if err != nil {
		return parley.MediaID{}, err
	}
	data = aead.Seal(data[:0], nonce, data, nil)
	sum := sha256.Sum256(data)
	f.SHA256 = sum[:]
	media, err := put(data)
	if err != nil {
		return media, err
	}
	return media, h.vault.write(id, func(t *txn) error {
		if unfinished != nil {
			t.remove(unfinished)
		}
		t.put(t.key(tableFile, media[:], seqField(0)), f)
		return nil
	})
}

// uploadKey returns the key of an unfinished upload of the same plaintext, whose ciphertext the server may have in part.
// Otherwise it stores fresh as that key. The record has half of the plaintext's digest in the place of a media ID, and
// expires like the key of an unsent file.
func (t *txn) uploadKey(plaintext [sha256.Size]byte, fresh []byte) (key, record []byte) {
	record = t.key(tableFile, plaintext[:len(parley.MediaID{})], seqField(0))
	var f file
	if t.get(record, &f) && bytes.Equal(f.Plaintext, plaintext[:]) {
		return f.Key, record
	}
	t.put(record, file{Key: fresh, Plaintext: plaintext[:]})
	return fresh, record
}

func (h hook) Download(id parley.ConversationID, seq parley.Seq, media parley.MediaID, r io.ReadCloser) (io.ReadCloser, error) {
	if since := h.since(id); since == 0 || (seq > 0 && uint64(seq) < since) {
		return r, nil
	}
	defer func() { _ = r.Close() }() // it was only read
	var f file
	err := h.vault.view(id, func(t *txn) error {
		if !t.get(t.key(tableFile, media[:], seqField(uint64(seq))), &f) {
			return fmt.Errorf("%w: this device has no key for %v in message %d", ErrBadFile, media, seq)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	data, err := readAll(r, fileMax)
	if err != nil {
		return nil, fmt.Errorf("e2ee: download: %w", err)
	}
	if sum := sha256.Sum256(data); !bytes.Equal(sum[:], f.SHA256) {
		return nil, fmt.Errorf("%w: %v is not the file that was sent", ErrBadFile, media)
	}
	aead, nonce, err := fileCipher(f.Key)
	if err == nil {
		data, err = aead.Open(data[:0], nonce, data, nil)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadFile, err)
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}

// fileKey returns the key of a file that this device uploaded or received, or nil.
func (t *txn) fileKey(media []byte) *wire.FileKey {
	for _, value := range t.scan(t.key(tableFile, media)) {
		var f file
		if t.decode(value, &f); f.Plaintext == nil {
			return &wire.FileKey{Media: media, Key: f.Key, Sha256: f.SHA256, Type: f.Type}
		}
	}
	return nil
}

// keepFiles stores the keys of a message's attachments, so that they go when the message does.
func (t *txn) keepFiles(seq uint64, files []*wire.FileKey, own bool) {
	for _, f := range files {
		t.put(t.key(tableFile, f.Media, seqField(seq)), file{Key: f.Key, SHA256: f.Sha256, Type: f.Type})
		if own {
			t.remove(t.key(tableFile, f.Media, seqField(0)))
		}
	}
}

// expireUploads deletes the keys of uploads that were never sent. An upload's age counts from
// the first call that sees it.
func (t *txn) expireUploads(now time.Time) {
	for key, value := range t.scan([]byte{tableFile}) {
		if binary.BigEndian.Uint64(key[len(key)-8:]) != 0 {
			continue
		}
		var f file
		if t.decode(value, &f); f.Uploaded == 0 {
			f.Uploaded = now.UnixMicro()
			t.put(key, f)
		} else if now.Sub(time.UnixMicro(f.Uploaded)) > unsentMax {
			t.remove(key)
		}
	}
}
