package encrypted

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"filippo.io/age"

	"github.com/parleychat/parley/tiering/object"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// twoKeys returns a classic and a post-quantum key.
func twoKeys() Keys {
	return must(parse(must(age.GenerateX25519Identity()).String() + "\n" + must(age.GenerateHybridIdentity()).String()))
}

func adopted(t *testing.T, keys Keys, raw object.Store) *Store {
	t.Helper()
	s := keys.Wrap(raw, t.TempDir())
	if err := errors.Join(s.Adopt(t.Context(), nil)); err != nil {
		t.Fatal(err)
	}
	return s
}

func put(t *testing.T, s object.Store, name string, body []byte) (object.Info, error) {
	return s.Put(t.Context(), name, bytes.NewReader(body), int64(len(body)), object.PutOptions{})
}

func get(t *testing.T, s object.Store, name string) ([]byte, error) {
	r, err := s.Get(t.Context(), name, 0, -1)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

func TestObjectsAreAgeFilesOfAKnownSize(t *testing.T) {
	for _, k := range twoKeys() {
		raw := object.NewMemory(time.Now)
		s := adopted(t, Keys{k}, raw)
		for _, size := range []int{1, chunkSize - 1, chunkSize, chunkSize + 1, 4 * chunkSize, memoryMax + 1} {
			body := bytes.Repeat([]byte("x"), size)
			info := must(put(t, s, "data/x", body))
			byAge := must(io.ReadAll(must(age.Decrypt(bytes.NewReader(must(get(t, raw, "data/x"))), k.identity))))
			if info.Size != s.StoredSize(k.id, int64(size)) || !bytes.Equal(byAge, body) || !bytes.Equal(must(get(t, s, "data/x")), body) {
				t.Errorf("%d bytes were stored as %d, or have changed", size, info.Size)
			}
		}
		if left := must(os.ReadDir(s.scratch)); len(left) > 0 {
			t.Errorf("temporary files are left: %v", left)
		}
	}
}

func TestWritersFollowTheLocation(t *testing.T) {
	keys, raw := twoKeys(), object.NewMemory(time.Now)
	writer := keys.Wrap(raw, "")
	wantKey := func(want string) {
		t.Helper()
		must(put(t, writer, "log/x", []byte("text")))
		if got := must(writer.KeyOf(t.Context(), "log/x")); got != want {
			t.Errorf("wrote with key %q, want %q", got, want)
		}
	}
	if must(writer.Adopt(t.Context(), func() error { return errors.New("a node is old") })) == nil {
		t.Error("the key was not postponed")
	}
	wantKey("")
	adopted(t, keys[:1], raw)
	wantKey(keys[0].id)
	adopted(t, keys, raw)
	wantKey(keys[1].id)
	if must(Keys{keys[1], keys[0]}.Wrap(raw, "").Adopt(t.Context(), nil)) == nil {
		t.Error("the location went back to an earlier key")
	}
	for name, keys := range map[string]Keys{"no key": nil, "the earlier key": keys[:1], "other keys": twoKeys()} {
		s := keys.Wrap(raw, "")
		_, adopting := s.Adopt(t.Context(), nil)
		_, writing := put(t, s, "log/y", []byte("text"))
		_, reading := get(t, s, "log/x")
		if !errors.Is(adopting, ErrKey) || !errors.Is(writing, ErrKey) || !errors.Is(reading, ErrKey) {
			t.Errorf("with %s: %v; %v; %v", name, adopting, writing, reading)
		}
	}
	writer.Store = object.NewMemory(time.Now) // it is no longer mounted
	must(writer.State(t.Context()))
	wantKey(keys[1].id)
}

func TestCorruptionDiffersFromAnOutage(t *testing.T) {
	raw := object.NewMemory(time.Now)
	s := adopted(t, twoKeys()[:1], raw)
	must(put(t, s, "log/x", []byte("text")))
	stored := must(get(t, raw, "log/x"))
	for at := introSize; at < len(stored); at++ {
		flipped := bytes.Clone(stored)
		flipped[at] ^= 1
		for _, damaged := range [][]byte{stored[:at], flipped} {
			must(put(t, raw, "log/x", damaged))
			if _, err := get(t, s, "log/x"); !errors.Is(err, object.ErrCorrupt) {
				t.Errorf("damage at byte %d: %v", at, err)
			}
		}
		cut := io.MultiReader(bytes.NewReader(stored[:at]), iotest.ErrReader(object.ErrUnavailable))
		r := &reader{source: &source{ReadCloser: io.NopCloser(cut)}}
		if _, err := io.ReadAll(must(r, s.open(t.Context(), r))); !errors.Is(err, object.ErrUnavailable) || errors.Is(err, object.ErrCorrupt) {
			t.Errorf("an outage at byte %d: %v", at, err)
		}
	}
}

func TestAnAttachmentMayLookEncrypted(t *testing.T) {
	raw, upload := object.NewMemory(time.Now), []byte(intro+"0123456789abcdef\nmore")
	for _, name := range []string{"data/x", "files/x"} {
		must(put(t, raw, name, upload))
		if got, err := get(t, Of(raw), name); err != nil || !bytes.Equal(got, upload) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestKeyFile(t *testing.T) {
	identity := must(age.GenerateX25519Identity())
	secret, path := identity.String(), filepath.Join(t.TempDir(), "key")
	for text, want := range map[string]string{
		"\ufeff# old\r\n" + secret + "\r\n": "",
		"# old\r " + secret + " # note":     "",
		strings.ToLower(secret):             "",
		"# nothing\n":                       "has no key",
		identity.Recipient().String():       "line 1 is a public key",
		"\n" + secret[:60]:                  "line 2 has a key that is incomplete",
		secret + secret:                     "followed by other text",
		secret + " # " + secret:             "several keys",
		`{"keys": []}`:                      "does not start with AGE-SECRET-KEY-",
	} {
		keys, err := Load(must(path, os.WriteFile(path, []byte(text), 0o600)))
		if want != "" {
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret[20:40]) {
				t.Errorf("%q: %v, want %q", text, err, want)
			}
		} else if more := must(Generate(path)); err != nil || more[0].id != keys.Newest() || must(Load(path)).Newest() != more[1].id {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestNoKeyIsAppendedToUTF16(t *testing.T) {
	const text = "\xff\xfe#\x00"
	path := filepath.Join(t.TempDir(), "key")
	_, err := Generate(must(path, os.WriteFile(path, []byte(text), 0o600)))
	if got := string(must(os.ReadFile(path))); err == nil || got != text {
		t.Errorf("got %v, and the file has %q", err, got)
	}
}

func TestKeyFileOnOneLine(t *testing.T) {
	path, identity := filepath.Join(t.TempDir(), "key"), must(age.GenerateHybridIdentity())
	byAge := fmt.Sprintf("# created: 2026-01-02T03:04:05Z\n# public key: %s\n%s\n", identity.Recipient(), identity)
	must(Generate(path))
	one := string(must(os.ReadFile(path)))
	sameID := func(a, b *key) bool { return a.id == b.id }
	for _, text := range []string{one, byAge, one + byAge} {
		want := must(parse(text))
		for _, lineBreak := range []string{" ", "", `\n`, `\r\n`, "\t"} {
			got, err := Load(must(path, os.WriteFile(path, []byte(strings.ReplaceAll(text, "\n", lineBreak)), 0o600)))
			if !slices.EqualFunc(got, want, sameID) {
				t.Errorf("joined with %q: %d of %d keys, %v", lineBreak, len(got), len(want), err)
			}
			if more := must(Generate(path)); len(more) != len(want)+1 {
				t.Errorf("joined with %q: %d keys after adding one to %d", lineBreak, len(more), len(want))
			}
		}
	}
	for _, text := range []string{"# my key " + identity.String(), strings.ReplaceAll(one[:len(one)-9], "\n", " ")} {
		if _, err := parse(text); err == nil || !strings.Contains(err.Error(), "line 1 has a key inside a comment") {
			t.Errorf("only a comment: %v", err)
		}
		if keys, err := parse(one + text); len(keys) != 1 {
			t.Errorf("a comment after a key: %d keys, %v", len(keys), err)
		}
	}
}
