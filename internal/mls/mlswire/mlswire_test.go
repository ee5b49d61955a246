package mlswire_test

import (
	"bytes"
	"encoding/hex"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/internal/test/mlstest"
)

var now = time.Unix(1_800_000_000, 0)

func TestUserHash(t *testing.T) {
	// printf 'parley user\0ann' | sha256sum
	if got := mlswire.UserHash("ann"); hex.EncodeToString(got[:]) != "34267e328574fc76a06606b4982844e5" {
		t.Errorf("got %x", got)
	}
}

func TestParsePrivateMessage(t *testing.T) {
	group := bytes.Repeat([]byte{7}, 32)
	for _, size := range []int{1, 63, 64, 16383, 16384} { // each size of the length
		b := mlstest.PrivateMessage(group, 1<<40+5, make([]byte, size))
		allocs := testing.AllocsPerRun(10, func() {
			if got, epoch, err := mlswire.ParsePrivateMessage(b); err != nil || !bytes.Equal(got, group) || epoch != 1<<40+5 {
				t.Fatalf("%d bytes: group %x, epoch %d, %v", size, got, epoch, err)
			}
		})
		if allocs > 0 {
			t.Errorf("%d bytes: %v allocations", size, allocs)
		}
	}

	good := mlstest.PrivateMessage(group, 1, []byte("ciphertext"))
	const contentAt = 4 + 33 + 8
	bad := map[string][]byte{
		"another version":      slices.Concat([]byte{0, 2}, good[2:]),
		"a public message":     slices.Concat([]byte{0, 1, 0, 1}, good[4:]),
		"a commit":             slices.Concat(good[:contentAt], []byte{3}, good[contentAt+1:]),
		"a trailing byte":      slices.Concat(good, []byte{0}),
		"a length with zeros":  slices.Concat(good[:4], []byte{0x40}, good[4:]),
		"an eight-byte length": slices.Concat(good[:4], []byte{0xc0 | 32}, good[5:]),
		"no ciphertext":        mlstest.PrivateMessage(group, 1, nil),
	}
	for name, b := range bad {
		if _, _, err := mlswire.ParsePrivateMessage(b); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
	for n := range good {
		if _, _, err := mlswire.ParsePrivateMessage(good[:n]); err == nil {
			t.Errorf("the first %d bytes are accepted", n)
		}
	}
}

func TestParseKeyPackage(t *testing.T) {
	d := mlstest.NewDevice("ann", [16]byte{1}, 0)
	p := d.Template(now)
	p.Extensions = []byte{0, 10, 0} // last_resort
	good := d.Sign(p)
	want := mlswire.KeyPackage{
		InitKey: [32]byte(p.InitKey), SignatureKey: [32]byte(d.SignatureKey()), User: mlswire.UserHash("ann"), Device: [16]byte{1},
		NotBefore: uint64(p.NotBefore.Unix()), NotAfter: uint64(p.NotAfter.Unix()),
	}
	if got, err := mlswire.ParseKeyPackage(good); err != nil || got != want {
		t.Fatalf("got %+v, %v; want %+v", got, err, want)
	}
	for i := range good {
		flipped := bytes.Clone(good)
		flipped[i] ^= 1
		if _, err := mlswire.ParseKeyPackage(flipped); err == nil {
			t.Errorf("accepted with byte %d changed", i)
		}
		if _, err := mlswire.ParseKeyPackage(good[:i]); err == nil {
			t.Errorf("the first %d bytes are accepted", i)
		}
	}
	if _, err := mlswire.ParseKeyPackage(append(good, 0)); err == nil {
		t.Error("a trailing byte is accepted")
	}
}

// The package in testdata is a last-resort package that OpenMLS made at the time now.
func TestOpenMLSKeyPackage(t *testing.T) {
	b, err := os.ReadFile("testdata/openmls-key-package.bin")
	if err != nil {
		t.Fatal(err)
	}
	k, err := mlswire.ParseKeyPackage(b)
	if err != nil || k.User != mlswire.UserHash("ann") || k.Device != [16]byte{1} ||
		k.NotBefore > uint64(now.Unix()) || k.NotAfter-k.NotBefore != 90*24*3600 {
		t.Errorf("got %+v, %v", k, err)
	}
}

func TestOpenMLSPrivateMessage(t *testing.T) {
	b, err := os.ReadFile("testdata/openmls-private-message.bin")
	if err != nil {
		t.Fatal(err)
	}
	if group, epoch, err := mlswire.ParsePrivateMessage(b); err != nil || len(group) != 32 || [16]byte(group) != [16]byte{1} || epoch != 1 {
		t.Errorf("group %x, epoch %d, %v", group, epoch, err)
	}
}

// A package that is signed correctly can still be one that no member could add.
func TestUnusableKeyPackages(t *testing.T) {
	d := mlstest.NewDevice("ann", [16]byte{1}, 0)
	for cause, change := range map[string]func(p *mlstest.Package){
		"cipher suite 3":            func(p *mlstest.Package) { p.Suite = 3 },
		"identity has 3 bytes":      func(p *mlstest.Package) { p.Identity = []byte("ann") },
		"must differ":               func(p *mlstest.Package) { p.InitKey = p.EncryptionKey },
		"low order":                 func(p *mlstest.Package) { p.InitKey = make([]byte, 32) },
		"is unusable":               func(p *mlstest.Package) { p.EncryptionKey = p.EncryptionKey[:31] },
		"capabilities must include": func(p *mlstest.Package) { p.Capabilities = []byte{2, 0, 1, 2, 0, 2, 0, 0, 2, 0, 1} },
		"extension 99":              func(p *mlstest.Package) { p.LeafExtensions = []byte{0, 99, 0} },
		"malformed":                 func(p *mlstest.Package) { p.Extensions = []byte{0, 10, 0, 0, 10, 0} },
	} {
		p := d.Template(now)
		change(&p)
		if _, err := mlswire.ParseKeyPackage(d.Sign(p)); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("got %v, want an error with %q", err, cause)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(mlstest.NewDevice("ann", [16]byte{1}, 0).KeyPackage(now))
	f.Add(mlstest.PrivateMessage(make([]byte, 32), 3, make([]byte, 100)))
	f.Fuzz(func(t *testing.T, b []byte) {
		if group, _, err := mlswire.ParsePrivateMessage(b); err == nil && !bytes.HasPrefix(b[4:], mlswire.AppendVector(nil, group)) {
			t.Errorf("group %x is not at the start of %x", group, b)
		}
		k, err := mlswire.ParseKeyPackage(b)
		if err == nil && !bytes.Contains(b, slices.Concat(k.SignatureKey[:], []byte{0, 1, 32}, k.User[:], k.Device[:])) {
			t.Errorf("the key and credential of %+v are not in %x", k, b)
		}
	})
}
