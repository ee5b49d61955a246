package gateway

import (
	"crypto/tls"
	"slices"
	"strings"
	"testing"
)

func TestOnlyAEADSuitesAreAccepted(t *testing.T) {
	_, l := newSecured(t, Options{})
	accepted := 0
	for _, suite := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		config := &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite.ID}}
		conn, err := tls.Dial("tcp", l.Addr().String(), config)
		if err != nil {
			continue
		}
		_ = conn.Close()
		accepted++
		if !strings.Contains(suite.Name, "_GCM_") && !strings.Contains(suite.Name, "_POLY1305") {
			t.Errorf("%s is accepted", suite.Name)
		}
	}
	if accepted != 3 {
		t.Errorf("%d suites are accepted, want the 3 for the certificate's type of key", accepted)
	}
}
