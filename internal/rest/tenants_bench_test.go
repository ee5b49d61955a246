package rest

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
)

// BenchmarkTenants reads the pages of one tenant, alone and among 2,000. Each has 100 users and 100 groups.
func BenchmarkTenants(b *testing.B) {
	for _, tenants := range []int{1, 2000} {
		b.Run(fmt.Sprint("tenants=", tenants), func(b *testing.B) {
			get := serveTenants(b, tenants)
			for _, c := range []struct {
				name, path, tenant, item string
				want                     int
			}{
				{"users", "/users", "1", `"user":`, tenantSize},
				{"conversations", "/conversations", "1", `"id":`, tenantSize},
				{"by-activity", "/conversations?order=activity", "1", `"id":`, tenantSize},
				{"usage", "/usage", "", `"users":100,`, tenants},
			} {
				b.Run(c.name, func(b *testing.B) {
					for get(c.path, c.tenant, c.item) < c.want { // the first requests build the indexes
						b.Log("a short page")
					}
					for b.Loop() {
						if got := get(c.path, c.tenant, c.item); got != c.want {
							b.Fatalf("got %d items, want %d", got, c.want)
						}
					}
				})
			}
		})
	}
}

const tenantSize = 100

// serveTenants returns a function that makes a request, and counts a text in the response.
func serveTenants(b *testing.B, tenants int) func(path, tenant, item string) int {
	check := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	var o chat.Options
	o.Engine.Logger = slog.New(slog.DiscardHandler)
	s, err := chat.Open(vfs.NewMem(), "data", o)
	check(err)
	dir := b.TempDir()
	key, err := auth.CreateAPIKey(dir, "bench", 0, auth.ScopeRead, auth.ScopeConversations, auth.AllTenants)
	check(err)
	a, err := Open(s, alone{&server{service: s}}, Options{Data: dir, KeyRate: 1e6, Logger: o.Engine.Logger})
	check(err)
	b.Cleanup(func() { check(errors.Join(a.Close(), s.Close())) })

	errs := make([]error, tenantSize)
	var writers sync.WaitGroup
	for i := range errs {
		writers.Go(func() {
			for t := parley.TenantID(1); int(t) <= tenants && errs[i] == nil; t++ {
				who, err := s.Enter(b.Context(), t, fmt.Sprint("user", i), [16]byte{})
				if err == nil {
					_, err = chat.Create(b.Context(), s, who, chat.Creation{Kind: parley.Group, Title: "Group"})
				}
				errs[i] = err
			}
		})
	}
	writers.Wait()
	check(errors.Join(errs...))
	return func(path, tenant, item string) int {
		q, got := httptest.NewRequestWithContext(b.Context(), http.MethodGet, "/v1/admin"+path, nil), httptest.NewRecorder()
		q.Header.Set("Authorization", "Bearer "+key)
		if tenant != "" {
			q.Header.Set(tenantHeader, tenant)
		}
		if a.ServeHTTP(got, q); got.Code != http.StatusOK {
			panic(fmt.Sprint(path, ": ", got.Body)) // b is not the running benchmark
		}
		return strings.Count(got.Body.String(), item)
	}
}
