package kafkatest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"slices"
	"time"
)

// The SASL credentials of a secure broker.
const (
	User     = "parley" // may do anything, with PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512
	Guest    = "guest"  // may do nothing, with PLAIN
	Password = "parley-test-password"
)

var scramArgs = []string{
	"--add-scram", "SCRAM-SHA-256=[name=" + User + ",password=" + Password + "]",
	"--add-scram", "SCRAM-SHA-512=[name=" + User + ",password=" + Password + "]",
}

// StartSecure is like Start, and adds the listeners at TLSAddress and SASLAddress.
func StartSecure(dir string) (*Broker, error) { return start(dir, true) }

// TLSAddress is the listener that requires TLS with a client certificate.
func (b *Broker) TLSAddress() string { return b.listeners["SSL"] }

// SASLAddress is the listener that requires TLS and SASL.
func (b *Broker) SASLAddress() string { return b.listeners["SASL_SSL"] }

// CertFile is a self-signed certificate that serves as CA, broker and client certificate.
func (b *Broker) CertFile() string { return b.path("cert.pem") }

// KeyFile has the private key for CertFile, followed by the certificate.
func (b *Broker) KeyFile() string { return b.path("key.pem") }

func (b *Broker) secureSettings() string {
	return fmt.Sprintf(`ssl.keystore.type=PEM
ssl.keystore.location=%[1]s
ssl.truststore.type=PEM
ssl.truststore.location=%[2]s
ssl.client.auth=required
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER
listener.name.sasl_ssl.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule \
  required unsecuredLoginStringClaim_sub="broker";
listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
  required user_%[3]s="%[5]s" user_%[4]s="%[5]s";
listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS;User:%[3]s;User:CN=%[3]s
`, b.KeyFile(), b.CertFile(), User, Guest, Password)
}

func (b *Broker) makeCertificate() error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: User}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	certPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	return errors.Join(os.WriteFile(b.CertFile(), certPEM, 0o600), os.WriteFile(b.KeyFile(), slices.Concat(keyPEM, certPEM), 0o600))
}
