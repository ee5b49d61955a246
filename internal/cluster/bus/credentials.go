package bus

import (
	"github.com/nats-io/nats.go"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

// credentials is nats.UserCredentials for whatever textfile reads. Each connection reads the file again, so it can be renewed.
func credentials(path string) nats.Option {
	read := func() (*nats.Options, error) {
		text, err := textfile.Read(path)
		if err != nil {
			return nil, err
		}
		o := new(nats.Options)
		return o, nats.UserCredentialBytes(text)(o)
	}
	token := func() (string, error) {
		o, err := read()
		if err != nil {
			return "", err
		}
		return o.UserJWT()
	}
	return nats.UserJWT(token, func(nonce []byte) ([]byte, error) {
		o, err := read()
		if err != nil {
			return nil, err
		}
		return o.SignatureCB(nonce)
	})
}
