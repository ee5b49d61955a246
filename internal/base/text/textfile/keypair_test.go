package textfile

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"os"
	"strings"
	"testing"
)

func TestKeyPairOrder(t *testing.T) {
	t.Chdir(t.TempDir())
	blocks, names := map[string][]byte{}, map[string]string{}
	for name, issuer := range map[string]string{"leaf": "middle", "middle": "root", "root": "root"} {
		public, key, keyErr := ed25519.GenerateKey(nil)
		named := func(name string) *x509.Certificate { return &x509.Certificate{Subject: pkix.Name{CommonName: name}} }
		der, certErr := x509.CreateCertificate(rand.Reader, named(name), named(issuer), public, key)
		keyDER, err := x509.MarshalPKCS8PrivateKey(key)
		if err := errors.Join(keyErr, certErr, err); err != nil {
			t.Fatal(err)
		}
		names[string(der)] = name
		blocks[name] = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
		blocks[name+"-key"] = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
	}
	file := func(parts string) string {
		var text []byte
		for part := range strings.FieldsSeq(parts) {
			text = append(text, blocks[part]...)
		}
		if err := os.WriteFile(parts, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return parts
	}
	for _, c := range []struct{ cert, key, want string }{
		{"leaf middle root", "leaf-key", "leaf,middle,root,"},
		{"root middle leaf", "leaf-key", "leaf,middle,root,"},
		{"middle root leaf", "leaf-key", "leaf,middle,root,"},
		{"root leaf middle", "leaf-key", "leaf,middle,root,"},
		{"middle leaf-key leaf", "middle leaf-key leaf", "leaf,middle,"},
		{"middle root", "leaf-key", "belongs to no certificate"},
		{"leaf middle", "root-key", "belongs to no certificate"},
		{"leaf middle", "middle-key", "belongs to no certificate"},
		{"leaf-key", "leaf", "switched"},
		{"leaf", "leaf", "rather than a key"},
	} {
		got := ""
		pair, err := KeyPair(file(c.cert), file(c.key))
		if err != nil {
			got = err.Error()
		}
		for _, der := range pair.Certificate {
			got += names[string(der)] + ","
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s with %s: got %q, want %q", c.cert, c.key, got, c.want)
		}
	}
}
