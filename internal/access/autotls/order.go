package autotls

import (
	"context"
	"crypto"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

func (m *Manager) client(transport http.RoundTripper) *acme.Client {
	return &acme.Client{Directory: m.Directory, UserAgent: "parley", HTTPClient: &http.Client{Timeout: requestTimeout, Transport: transport}}
}

// order returns the contents of a new certificate file.
func (m *Manager) order(ctx context.Context, transport http.RoundTripper) ([]byte, error) {
	solver := challengeFile(m.File() + ".challenge") // see gateway.ListenerOptions.CertFile
	client := acmez.Client{
		Client:           m.client(transport),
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
	chains, err := m.obtain(ctx, &client, account, key)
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

// obtain names the certificate that the new one replaces, which can exempt the order from rate limits.
func (m *Manager) obtain(ctx context.Context, client *acmez.Client, account acme.Account, key crypto.Signer) ([]acme.Certificate, error) {
	csr, err := acmez.NewCSR(key, []string{m.Domain})
	if err != nil {
		return nil, err
	}
	order, err := acmez.OrderParametersFromCSR(account, csr)
	if err != nil {
		return nil, err
	}
	if m.advice.HasWindow() {
		order.Replaces = m.valid()
	}
	chains, err := client.ObtainCertificate(ctx, order)
	problem, _ := errors.AsType[acme.Problem](err)
	refused := problem.Resource == nil && problem.Status/100 == 4 && problem.Status != http.StatusTooManyRequests
	if refused && order.Replaces != nil { // as when the account key was lost, and the certificate is another account's
		order.Replaces = nil
		return client.ObtainCertificate(ctx, order)
	}
	return chains, err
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
