package textfile

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadPEM(t *testing.T) {
	one := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte(strings.Repeat("\xff\xff\xffabc", 30))}))
	chain := one + one
	wide := strings.Join(strings.Split(chain, ""), "\x00") + "\x00"
	read := func(text string) (string, error) {
		path := filepath.Join(t.TempDir(), "file.pem")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := ReadPEM(path)
		return string(got), err
	}
	for name, text := range map[string]string{
		"byte order marks":   "\ufeff" + one + "\ufeff" + one,
		"UTF-16":             "\xff\xfe" + wide,
		"CR":                 strings.ReplaceAll(chain, "\n", "\r"),
		"indented":           strings.ReplaceAll("\n"+chain, "\n", "\r\n  "),
		"one line":           strings.ReplaceAll(chain, "\n", " "),
		"JSON string":        `"` + strings.ReplaceAll(chain, "\n", `\n`) + `"`,
		"no final line feed": strings.TrimSpace(one) + one,
		"commented out":      chain + strings.ReplaceAll("\n"+one, "\n", "\n# "),
		"bag attributes":     "Bag Attributes\n    friendlyName: a\n" + chain,
	} {
		if got, err := read(text); got != chain {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
	for text, want := range map[string]string{
		"0\x82\x01":     "convert DER",
		"key":           "no PEM certificate",
		wide:            "save the file as UTF-8",
		one[:100] + one: "incomplete PEM block (number 1)",
		one + strings.Replace(one, "/", "…", 1):                         "damaged PEM block (number 2)",
		strings.ReplaceAll(one, "CERTIFICATE", "ENCRYPTED PRIVATE KEY"): "passphrase",
	} {
		if _, err := read(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestBundleWithADamagedBlockLoads(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	intact := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	damaged, path := strings.Replace(intact, "\nM", "\n…", 1), filepath.Join(t.TempDir(), "ca.pem")
	for text, loads := range map[string]bool{damaged + intact: true, damaged: false, "# Z\xfcrich\n" + intact + "\x00": true} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := CertPool(path); (err == nil) != loads {
			t.Errorf("%q: got %v", text, err)
		}
	}
}
