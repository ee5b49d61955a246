package bus

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/nats.go"
	"golang.org/x/text/encoding/unicode"
)

func TestCredentialsInUTF16AreReadForEachConnection(t *testing.T) {
	path := filepath.Join(t.TempDir(), "user.creds")
	save := func(token string) {
		text := "-----BEGIN NATS USER JWT-----\r\n" + token + "\r\n------END NATS USER JWT------\r\n"
		must(0, os.WriteFile(path, must(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes([]byte(text))), 0o600))
	}
	save("first")
	var o nats.Options
	must(0, credentials(path)(&o))
	save("renewed")
	if got, err := o.UserJWT(); got != "renewed" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}
