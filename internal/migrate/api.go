package migrate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
)

// attemptsMax lets a request outlast a restart or a failover of the server.
const attemptsMax = 20

func newClient(url, key string) *admin.Client {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConnsPerHost = workers
	api := admin.New(url, key)
	api.HTTP, api.Attempts = &http.Client{Transport: keyless{transport}}, attemptsMax
	return api
}

// keyless removes the SDK's idempotency keys, for which the server would store a row with each message.
// External IDs and an import's "after" already make the requests safe to repeat.
type keyless struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (k keyless) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Del("Idempotency-Key")
	return k.RoundTripper.RoundTrip(r)
}

// rulesMin is the rules version with an import's "stop". Without it, a refused message would leave a gap that no later run could fill.
const rulesMin = 9

// checkAccess fails quickly for a wrong URL or key. The scope "users" is needed by the first write.
func (l *loader) checkAccess(ctx context.Context) error {
	api := *l.api
	api.Attempts = 3
	var list admin.ConversationList
	_, err := api.ListUsers(ctx, admin.ListUsersQuery{Limit: 1})
	if err == nil {
		list, err = api.ListAllConversations(ctx, admin.ListAllConversationsQuery{Limit: 1})
	}
	if err == nil {
		if _, refusal := api.ListImports(ctx, "external:any", admin.ListImportsQuery{}); failure(refusal).Code == "not_allowed" {
			err = refusal
		}
	}
	if err != nil {
		return fmt.Errorf("%w; check --url, and that the API key has the scopes users, conversations, messages and read", err)
	}
	if list.RulesVersion < rulesMin {
		return fmt.Errorf("the server is below rules version %d; upgrade it to release 0.7.0 or later, and remove --rules-version", rulesMin)
	}
	return nil
}

func (l *loader) lookUp(ctx context.Context, subject string) (name string, exists bool, err error) {
	u, err := l.api.InspectUser(ctx, subject)
	if failure(err).Code == "unknown_user" {
		return "", false, nil
	}
	return u.Name, err == nil, err
}

// failure returns the SDK's error in err, or an empty one.
func failure(err error) *admin.Error {
	e, _ := errors.AsType[*admin.Error](err)
	return cmp.Or(e, &admin.Error{})
}

// refused reports whether the server has rejected this request, but may accept others.
func refused(err error) bool {
	e := failure(err)
	return e.Status/100 == 4 && e.Status != http.StatusUnauthorized && !e.Temporary()
}

// retry repeats a request that the SDK sends only once.
func retry(ctx context.Context, attempts int, request func() error) error {
	for attempt := 1; ; attempt++ {
		err := request()
		if !failure(err).Temporary() || attempt == attempts {
			return err
		}
		select {
		case <-time.After(max(time.Second/8<<min(attempt, 5), min(failure(err).RetryAfter, time.Minute))):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// objectOf decodes a valid JSON object, and keeps the digits of its numbers.
func objectOf(text json.RawMessage) (object admin.Object) {
	if text != nil {
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		_ = decoder.Decode(&object) // Prepare has checked it
	}
	return object
}

// ifChanged returns the value for an optional field of a request.
func ifChanged[T comparable](from, to T) *T {
	if from == to {
		return nil
	}
	return &to
}
