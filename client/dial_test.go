package client

import (
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestDialVerifiesTheServerName(t *testing.T) {
	s := httptest.NewTLSServer(http.NotFoundHandler())
	defer s.Close()
	roots := s.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	for name, valid := range map[string]bool{"": true, "example.com": true, "other.test": false} {
		_, err := Dial(t.Context(), "wss://"+s.Listener.Addr().String(), DialOptions{TLS: &tls.Config{RootCAs: roots, ServerName: name}})
		if _, answered := errors.AsType[*HandshakeError](err); answered != valid {
			t.Errorf("server name %q: %v", name, err)
		}
	}
}
