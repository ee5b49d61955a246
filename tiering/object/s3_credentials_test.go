package object

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// mockAWS is a loopback server that acts as the instance metadata service and as the container
// credentials endpoint. Tests only sign URLs, which needs no S3 server.
type mockAWS struct {
	*httptest.Server
	requests atomic.Int32
	status   atomic.Int32 // of all responses, if not 0
	lifetime time.Duration
}

// newMockAWS clears the AWS environment and points the metadata service at the mock.
func newMockAWS(t *testing.T, lifetime time.Duration) *mockAWS {
	t.Helper()
	m := &mockAWS{lifetime: lifetime}
	m.Server = httptest.NewServer(m)
	t.Cleanup(m.Close)
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", m.URL)
	return m
}

func (m *mockAWS) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.requests.Add(1)
	switch {
	case m.status.Load() != 0:
		w.WriteHeader(int(m.status.Load()))
	case r.Method == http.MethodPut || strings.HasSuffix(r.URL.Path, "/"):
		_, _ = fmt.Fprint(w, "token-or-role-name")
	default:
		_, _ = fmt.Fprintf(w, `{"Code":"Success","AccessKeyId":"role","SecretAccessKey":"s","Token":"t","Expiration":%q}`,
			time.Now().Add(m.lifetime).Format(time.RFC3339))
	}
}

// open returns a store whose transport, which also fetches credentials, can dial only the mock.
func (m *mockAWS) open(t *testing.T, query string) Store {
	t.Helper()
	s, err := Open("s3://bucket?region=eu-central-1&" + query)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	transport := s.(*retrying).Store.(*S3).transport
	transport.Proxy = nil
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != m.Listener.Addr().String() {
			t.Errorf("blocked a connection to %s", address)
			return nil, errors.New("only the mock may be dialled")
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return s
}

func TestCredentialSources(t *testing.T) {
	const minio = "endpoint=https://minio.test"
	for name, c := range map[string]struct {
		env, query, profiles string
		container            bool
		status               int32
		want                 string // in the signed URL or the error
		asks                 bool
	}{
		"environment": {env: "AWS_ACCESS_KEY_ID=env AWS_SECRET_ACCESS_KEY=s", container: true, want: "Credential=env"},
		"half a key":  {env: "AWS_ACCESS_KEY_ID=env", container: true, want: "only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"},
		"profile": {
			env:       "AWS_PROFILE=a",
			profiles:  "[a]\naws_access_key_id=file\naws_secret_access_key=s",
			container: true,
			want:      "Credential=file",
		},
		"wrong profile":     {env: "AWS_PROFILE=b", profiles: "[a]", container: true, want: `AWS_PROFILE: section "b" does not exist`},
		"keyless profile":   {env: "AWS_PROFILE=a", profiles: "[a]\nregion=x", container: true, want: "Credential=role", asks: true},
		"container":         {env: "AWS_EC2_METADATA_DISABLED=true", query: minio, container: true, want: "Credential=role", asks: true},
		"container refuses": {container: true, status: 403, want: "403 Forbidden", asks: true},

		"instance":                 {want: "Credential=role", asks: true},
		"instance without role":    {status: 404, want: "404 Not Found", asks: true},
		"instance, broken profile": {profiles: "[default]\naws_access_key_id=file", status: 404, want: "partial static credentials", asks: true},
		"instance disabled":        {env: "AWS_EC2_METADATA_DISABLED=TRUE", want: "AWS_EC2_METADATA_DISABLED is true"},
		"instance, other endpoint": {query: minio, want: "minio.test is not an AWS endpoint"},
		"instance, opted in":       {env: "AWS_EC2_METADATA_DISABLED=false", query: minio, want: "Credential=role", asks: true},
		"instance, AWS endpoint":   {query: "endpoint=s3-fips.us-east-1.amazonaws.com:443", want: "Credential=role", asks: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMockAWS(t, time.Hour)
			m.status.Store(c.status)
			for variable := range strings.FieldsSeq(c.env) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, value)
			}
			if c.container {
				t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", m.URL+"/container")
			}
			if c.profiles != "" {
				path := filepath.Join(t.TempDir(), "credentials")
				if err := os.WriteFile(path, []byte(c.profiles), 0o600); err != nil {
					t.Fatal(err)
				}
				t.Setenv("AWS_SHARED_CREDENTIALS_FILE", path)
			}
			url, err := Direct(t.Context(), m.open(t, c.query), "a", DirectOptions{For: time.Hour})
			if got := fmt.Sprint(url, err); !strings.Contains(got, c.want) || errors.Is(err, ErrUnavailable) {
				t.Errorf("got %s, want %s", got, c.want)
			}
			if asked := m.requests.Load() > 0; asked != c.asks {
				t.Errorf("asked for role credentials: %t, want %t", asked, c.asks)
			}
		})
	}
}

func TestSignedURLsEndWithTheirCredentials(t *testing.T) {
	for lifetime, most := range map[time.Duration]time.Duration{20 * time.Minute: 20 * time.Minute, 6 * time.Hour: 2 * time.Hour} {
		m := newMockAWS(t, lifetime)
		t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", m.URL+"/container")
		_, valid, err := SignURL(t.Context(), m.open(t, ""), "a", DirectOptions{For: 2 * time.Hour})
		if err != nil || valid > most || valid < most/2 {
			t.Errorf("credentials for %v: the URL is valid for %v, want about %v: %v", lifetime, valid, most, err)
		}
	}
}

// Credentials that worked once and cannot be renewed are an outage, which Retry waits out.
func TestFailedRenewalIsRetryable(t *testing.T) {
	m := newMockAWS(t, -time.Hour)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", m.URL+"/container")
	s := m.open(t, "")
	if _, err := Direct(t.Context(), s, "a", DirectOptions{For: time.Hour}); err != nil {
		t.Fatal(err)
	}
	m.status.Store(http.StatusBadGateway)
	_, err := Direct(t.Context(), s, "a", DirectOptions{For: time.Hour})
	if !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), "502") {
		t.Errorf("error is %v", err)
	}
}
