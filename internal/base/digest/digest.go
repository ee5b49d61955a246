// Package digest hashes the content of an imported message. The server and the importer both
// use it, so that a line of a file can be matched to a stored message.
package digest

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"strings"
)

// Size is the length of a digest in bytes.
const Size = 16

// Of returns the digest of a message. kind is a name such as "text", media are attachment IDs,
// and metadata is a JSON object or empty.
func Of(kind string, body []byte, media []string, metadata string) []byte {
	var all []byte
	for _, field := range [][]byte{[]byte(kind), body, []byte(strings.ToLower(strings.Join(media, ","))), canonical(metadata)} {
		all = append(binary.BigEndian.AppendUint64(all, uint64(len(field))), field...)
	}
	sum := sha256.Sum256(all)
	return sum[:Size]
}

// canonical sorts the keys of a JSON value and normalizes its white space and escapes. Numbers
// keep their digits. Text that is not JSON is returned as it is.
func canonical(text string) []byte {
	if text == "" {
		return nil
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) == nil {
		if sorted, err := json.Marshal(value); err == nil {
			return sorted
		}
	}
	return []byte(text)
}
