package rest

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// adminRequest makes a request without a connection. It repeats one that has to wait for an index.
func adminRequest(tb testing.TB, a *API, key, method, path, body string) []byte {
	tb.Helper()
	for {
		q, got := httptest.NewRequestWithContext(tb.Context(), method, "/v1/admin"+path, strings.NewReader(body)), httptest.NewRecorder()
		q.Header.Set("Authorization", "Bearer "+key)
		if a.ServeHTTP(got, q); got.Code < http.StatusMultipleChoices {
			return got.Body.Bytes()
		} else if !strings.Contains(got.Body.String(), "is being built") {
			tb.Fatalf("%s %s: %d %s", method, path, got.Code, got.Body)
		}
	}
}

func TestFiltersAcrossShards(t *testing.T) {
	w := newTwoShards(t)
	apis := []*API{w.lead(0), w.lead(1)}
	adminRequest(t, apis[0], w.key, http.MethodPost, "/users", `{"users":[{"user":"agent"},{"user":"ann"}]}`)
	var open []Inspected
	var held [2]int
	for i := 0; min(held[0], held[1]) < 4; i++ {
		var c Inspected
		body := fmt.Sprintf(`{"as":"ann","kind":"group","members":["agent"],"metadata":{"open":%v}}`, i%3 != 0)
		w.check(json.Unmarshal(adminRequest(t, apis[i%2], w.key, http.MethodPost, "/conversations", body), &c))
		if id, _ := parley.ParseConversationID(c.ID); i%3 != 0 {
			open = append(open, c)
			held[apis[0].partition(0, id)]++
		}
	}
	slices.SortFunc(open, func(a, b Inspected) int {
		if n := b.Active.Compare(a.Active); n != 0 {
			return n
		}
		return strings.Compare(b.ID, a.ID)
	})
	var got []Inspected
	for n, cursor := 0, ""; n == 0 || cursor != ""; n++ {
		var page ConversationList
		target := "/conversations?member=agent&metadata=open:true&limit=3&cursor=" + cursor
		w.check(json.Unmarshal(adminRequest(t, apis[n%2], w.key, http.MethodGet, target, ""), &page))
		got, cursor = append(got, page.Conversations...), page.Cursor
		if cursor != "" && len(page.Conversations) != 3 {
			t.Fatalf("page %d has %d conversations", n, len(page.Conversations))
		}
	}
	if !reflect.DeepEqual(got, open) {
		t.Errorf("listed\n%+v, want\n%+v", got, open)
	}
}

// createTickets creates n groups, each of a customer and one of 20 agents. One in ten is open,
// and only the oldest 200 are escalated and have the member "manager".
func createTickets(b *testing.B, s *chat.Service, n int) {
	user := func(name string) parley.UserID {
		who, err := s.Enter(b.Context(), parley.DefaultTenant, name, [16]byte{})
		if err != nil {
			b.Fatal(err)
		}
		return who.User
	}
	manager, agents, customers := user("manager"), make([]parley.UserID, 20), make([]parley.UserID, 997)
	for i := range agents {
		agents[i] = user(fmt.Sprint("agent", i))
	}
	for i := range customers {
		customers[i] = user(fmt.Sprint("customer", i))
	}
	var cmds []engine.Command
	for i := range n {
		var id parley.ConversationID
		binary.LittleEndian.PutUint64(id[8:], uint64(i+1)*0x9e3779b97f4a7c15)
		copy(id[:6], id[10:])
		id[6] = 0x40 // a group
		members, status := []parley.UserID{agents[i%len(agents)]}, "closed"
		if i < 200 {
			members, status = append(members, manager), "escalated"
		} else if i/len(agents)%10 == 0 {
			status = "open"
		}
		body := append(rules.AppendCreate(nil, id, customers[i%len(customers)], parley.Group, "Ticket", members), rules.CreateByBackend)
		body = rules.AppendText(rules.AppendLongText(body, fmt.Sprintf(`{"status":%q,"order":%d}`, status, i)), "")
		cmds = append(cmds, engine.Command{
			Partition: s.Engine().Partition(0, id),
			Kind:      rules.KindCreate,
			Version:   rules.CommandVersion,
			Body:      body,
		})
		if len(cmds) < 1000 && i < n-1 {
			continue
		}
		_, err := s.Engine().AppendWait(b.Context(), cmds...)
		for errors.Is(err, parley.Overloaded) {
			err = s.Engine().Checkpoint(b.Context())
			if err == nil {
				_, err = s.Engine().AppendWait(b.Context(), cmds...)
			}
		}
		cmds = nil
		if err != nil {
			b.Fatal(err)
		}
	}
	if err := s.Engine().Checkpoint(b.Context()); err != nil {
		b.Fatal(err)
	}
}

// BenchmarkFilteredList measures a full first page of 100 through the REST handler. "build" is the first request.
func BenchmarkFilteredList(b *testing.B) {
	for _, n := range []int{10_000, 1_000_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			dir, quiet := b.TempDir(), slog.New(slog.DiscardHandler)
			var o chat.Options
			o.Engine.Logger = quiet
			s, err := chat.Open(vfs.Default, dir, o)
			if err != nil {
				b.Fatal(err)
			}
			key, keyErr := auth.CreateAPIKey(dir, "bench", parley.DefaultTenant, auth.Scopes...)
			a, err := Open(s, alone{&server{service: s}}, Options{Data: dir, Logger: quiet, Rate: 1 << 20, Burst: 1 << 20})
			err = errors.Join(err, keyErr)
			if err != nil {
				b.Fatal(err)
			}
			b.Cleanup(func() {
				if err := errors.Join(a.Close(), s.Close()); err != nil {
					b.Error(err)
				}
			})
			createTickets(b, s, n)
			list := func(b *testing.B, query string) []byte {
				return adminRequest(b, a, key, http.MethodGet, "/conversations?"+query, "")
			}
			b.Run("build", func(b *testing.B) {
				for b.Loop() {
					rules.OnActivity(chat.MachineOf(s)).Store(nil) // the index notices, and starts again
					list(b, "order=activity")
				}
			})
			for _, query := range []string{"member=agent7", "member=manager", "metadata=status:open", "metadata=status:escalated"} {
				b.Run(query, func(b *testing.B) {
					var page ConversationList
					if err := json.Unmarshal(list(b, query), &page); err != nil || len(page.Conversations) != 100 {
						b.Fatalf("the page has %d conversations: %v", len(page.Conversations), err)
					}
					for b.Loop() {
						list(b, query)
					}
				})
			}
		})
	}
}
