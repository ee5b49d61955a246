package archive

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/parleychat/parley/internal/test/leak"
	"github.com/parleychat/parley/wire"
)

func TestMain(m *testing.M) { leak.Main(m) }

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// vector is testdata/vector.json, which the TypeScript SDK reads too. Bytes are hexadecimal,
// except the file, which is base64.
type vector struct {
	Recovery, Link                     string
	User, Device, SignatureKey, Secret string
	Recipient, Name, Text              string
	File                               []byte
}

func load(t testing.TB) (v vector, a Archive) {
	t.Helper()
	text, err := os.ReadFile("testdata/vector.json")
	check(t, err)
	check(t, json.Unmarshal(text, &v))
	a.Keys, err = ParseRecovery(v.Recovery)
	check(t, err)
	_, err = hex.Decode(a.User[:], []byte(v.User))
	check(t, err)
	return v, a
}

func TestVector(t *testing.T) {
	v, a := load(t)
	l, err := ParseLink(v.Link)
	check(t, err)
	got := []string{
		a.RecoveryCode(), l.Code(), a.Recipient, l.Recipient, hex.EncodeToString(a.Secret[:]), hex.EncodeToString(l.Secret[:]),
		hex.EncodeToString(l.User[:]), hex.EncodeToString(l.Device[:]), hex.EncodeToString(l.SignatureKey[:]),
	}
	want := []string{v.Recovery, v.Link, v.Recipient, v.Recipient, v.Secret, v.Secret, v.User, v.Device, v.SignatureKey}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	_, records, err := a.Open(v.Name, v.File)
	if err != nil || len(records) != 2 || records[0].Conversation == nil || records[1].Message.GetContent().GetText() != v.Text {
		t.Errorf("records %v, %v", records, err)
	}
}

func TestBadFiles(t *testing.T) {
	v, a := load(t)
	raw := func(plain ...byte) []byte {
		var file bytes.Buffer
		to, err := age.ParseX25519Recipient(a.Recipient)
		check(t, err)
		w, err := age.Encrypt(&file, to)
		check(t, err)
		_, err = w.Write(plain)
		check(t, errors.Join(err, w.Close()))
		return file.Bytes()
	}
	sealed := func(a Archive, name string) []byte {
		file, err := a.Seal(name, 0, time.Now(), nil)
		check(t, err)
		return file
	}
	other, err := NewKeys()
	check(t, err)
	altered := slices.Clone(v.File)
	altered[len(altered)-20]++
	for name, c := range map[string]struct {
		file []byte
		want error
	}{
		"empty":           {nil, ErrDamaged},
		"truncated":       {v.File[:len(v.File)-1], ErrDamaged},
		"extended":        {append(slices.Clone(v.File), 0), ErrDamaged},
		"altered":         {altered, ErrDamaged},
		"renamed":         {sealed(a, "index"), ErrDamaged},
		"other user":      {sealed(Archive{Keys: a.Keys}, v.Name), ErrDamaged},
		"other recipient": {sealed(Archive{other, a.User}, v.Name), ErrDamaged},
		"other secret":    {sealed(Archive{Keys{Recipient: a.Recipient}, a.User}, v.Name), ErrOlder},
		"no header":       {raw(0), ErrDamaged},
		"short record":    {raw(5, 1), ErrDamaged},
		"large record":    {raw(0xff, 0xff, 0xff, 0x7f), ErrTooLarge},
		"large file":      {make([]byte, FileMax+1), ErrTooLarge},
		"newer":           {raw(4, 0x0a, 2, 0x08, version+1), ErrFormat},
	} {
		if _, _, err := a.Open(v.Name, c.file); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
	if _, err := Encrypt(a.Recipient, []*wire.ArchiveRecord{{Accounts: make([]byte, RecordMax)}}); !errors.Is(err, ErrTooLarge) {
		t.Errorf("writing a large record: %v", err)
	}
}

func FuzzRead(f *testing.F) {
	v, a := load(f)
	plain, err := decrypt(a.Identity, v.File)
	check(f, err)
	for _, seed := range [][]byte{plain, []byte(v.Link), []byte(v.Recovery)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		_, records := readRecords(input)
		_, link := ParseLink(string(input))
		_, recovery := ParseRecovery(string(input))
		for _, err := range []error{records, link, recovery} {
			known := func(known error) bool { return errors.Is(err, known) }
			if err != nil && !slices.ContainsFunc([]error{ErrDamaged, ErrTooLarge, ErrMistyped, ErrKind}, known) {
				t.Error(err)
			}
		}
	})
}
