package autotls

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// web/test/https.test.mjs gets and renews certificates at a real authority.

func TestParseDomain(t *testing.T) {
	for text, want := range map[string]string{
		"chat.example.com": "chat.example.com", " Chat.Example.com. ": "chat.example.com", "bücher.example": "xn--bcher-kva.example",
		"https://chat.example.com": "", "chat.example.com:443": "", "*.example.com": "", "a.example,b.example": "",
		"localhost": "", "192.0.2.1": "", "a..example": "", strings.Repeat("a", 64) + ".example": "",
	} {
		if got, err := ParseDomain(text); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestStoredCertificate(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	m := Manager{Domain: "chat.test", Directory: "staging", Dir: filepath.Join(t.TempDir(), "tls"), Logger: slog.New(slog.DiscardHandler)}
	must(m.Prepare())
	must(os.Truncate(m.File(), 100))
	must(m.Prepare())
	if _, _, err := m.stored(); err != nil || !m.due().IsZero() {
		t.Fatalf("the replacement of a damaged file: %v, due at %v", err, m.due())
	}

	// A certificate that cannot be saved is not ordered again.
	file, err := os.ReadFile(m.File())
	must(err)
	m.unsaved = append(m.heading(), file...)
	must(os.Mkdir(m.File()+".tmp", 0o700))
	if _, err := m.renew(t.Context(), nil); err == nil {
		t.Fatal("a failed write is not reported")
	}
	must(os.Remove(m.File() + ".tmp"))
	_, err = m.renew(t.Context(), nil)
	must(err)

	otherDomain, otherAuthority := m, m
	otherDomain.Domain, otherAuthority.Directory = "other.test", "production"
	for _, other := range []Manager{otherDomain, otherAuthority} {
		must(other.Prepare())
		if !other.due().IsZero() || m.due().IsZero() {
			t.Errorf("%s from %s: want a new order, and the old certificate until then", other.Domain, other.Directory)
		}
	}
}
