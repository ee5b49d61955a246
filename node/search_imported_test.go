package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestSDKSearchesImportedMessagesByTheirOriginalDate(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	key, err := auth.CreateAPIKey(n.config.Data, "test", 0, auth.ScopeMessages)
	if err != nil {
		t.Fatal(err)
	}
	ann := openApp(t, n, "ann")
	room, err := ann.CreateGroup(t.Context(), "archive")
	if err != nil {
		t.Fatal(err)
	}
	askHTTP(t, n, key, fmt.Sprint("POST /admin/conversations/", room.ID, "/messages"), `{"after":1,"messages":[
		{"from":"ann","at":"2021-05-15T12:00:00Z","text":"word of 2021"},
		{"from":"ann","at":"2019-05-15T12:00:00Z","text":"word of 2019"}]}`)
	found := func(o client.SearchOptions) (texts []string) {
		r, err := ann.Search(t.Context(), "word", o)
		if err != nil {
			t.Fatal(err)
		}
		for _, hit := range r.Hits {
			texts = append(texts, hit.Text)
		}
		return texts
	}
	testenv.Eventually(t, "the messages", func() bool { return len(found(client.SearchOptions{DeviceOnly: true})) == 2 })

	between := time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)
	for _, deviceOnly := range []bool{false, true} {
		for _, c := range []struct {
			since, until time.Time
			want         []string
		}{
			{want: []string{"word of 2021", "word of 2019"}},
			{since: between, want: []string{"word of 2021"}},
			{until: between, want: []string{"word of 2019"}},
		} {
			if got := found(client.SearchOptions{Since: c.since, Until: c.until, DeviceOnly: deviceOnly}); !slices.Equal(got, c.want) {
				t.Errorf("from %v to %v, device only %v: found %q, want %q", c.since, c.until, deviceOnly, got, c.want)
			}
		}
	}
}
