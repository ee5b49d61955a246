package autotls

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// order returns the contents of a new certificate file.
func (m *Manager) order(ctx context.Context) ([]byte, error) {
	solver := challengeFile(m.File() + ".challenge") // see gateway.ListenerOptions.CertFile
	client := acmez.Client{
		Client:           &acme.Client{Directory: m.Directory, UserAgent: "parley", HTTPClient: &http.Client{Timeout: time.Minute}},
		ChallengeSolvers: map[string]acmez.Solver{acme.ChallengeTypeTLSALPN01: solver},
	}
	accountKey, err := m.accountKey()
	if err != nil {
		return nil, err
	}
	// For a key that it knows, the authority returns the existing account.
	account, err := client.NewAccount(ctx, acme.Account{PrivateKey: accountKey, TermsOfServiceAgreed: true})
	if err != nil {
		return nil, fmt.Errorf("the certificate authority at %s is unreachable or refuses the account: %w", m.Directory, err)
	}
	key, keyPEM, err := newKey()
	if err != nil {
		return nil, err
	}
	chains, err := client.ObtainCertificateForSANs(ctx, account, key, []string{m.Domain})
	if err != nil {
		return nil, err
	}
	if len(chains) == 0 {
		return nil, errors.New("the certificate authority returned no certificate")
	}
	file := slices.Concat(m.heading(), keyPEM, chains[0].ChainPEM)
	if _, err := tls.X509KeyPair(file, file); err != nil {
		return nil, fmt.Errorf("the certificate authority returned an unusable certificate: %w", err)
	}
	return file, nil
}

// explain adds what the operator can do about a failed validation.
func (m *Manager) explain(err error) error {
	problem, _ := errors.AsType[acme.Problem](err)
	if _, validating := problem.Resource.(acme.Authorization); !validating || problem.Type == acme.ProblemTypeCAA {
		return err
	}
	return fmt.Errorf("%s does not reach this server: check its A and AAAA records, "+
		"and that port 443 leads to --listen with no proxy that terminates TLS: %w", m.Domain, err)
}

// challengeFile is where the listeners find the answer to a challenge.
type challengeFile string

// Present implements acmez.Solver.
func (f challengeFile) Present(_ context.Context, c acme.Challenge) error {
	key, keyPEM, err := newKey()
	if err != nil {
		return err
	}
	answer, err := acmez.TLSALPN01ChallengeCertWithSigner(c, key)
	if err != nil {
		return err
	}
	return replaceFile(string(f), withCertificate(keyPEM, answer.Certificate[0]))
}

// CleanUp implements acmez.Solver.
func (f challengeFile) CleanUp(context.Context, acme.Challenge) error { return os.Remove(string(f)) }
