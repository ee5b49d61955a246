package node

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/test/filedamage"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wire"
)

// usedServer is a stopped standalone server with images of its data directory and its backup location.
type usedServer struct {
	config        Config
	room, picture []byte
	said          []string
	revokedKey    string
	incarnation   string // a hard link that keeps the file's identity

	older          filedamage.Image
	data, location map[string]filedamage.Image // after "kill" and after "stop"
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sayMore sends three messages, and appends their texts to said.
func sayMore(t *testing.T, n server, room []byte, said []string) []string {
	t.Helper()
	ann := connect(t, n, "ann", wire.Binary)
	for number := range uint32(3) {
		said = append(said, fmt.Sprint("message ", len(said)))
		if m := ann.persist(ann.text(room, number+1, said[len(said)-1])); m.Sent == nil {
			t.Fatalf("send: %v", m)
		}
	}
	return said
}

func useServer(t *testing.T) *usedServer {
	data, location := t.TempDir(), t.TempDir()
	s := &usedServer{incarnation: filepath.Join(t.TempDir(), "link")}
	configure := func(c *Config) {
		c.Backup, c.Events.Feed, c.DrainTimeout = BackupConfig{Location: location, Every: time.Hour}, true, 1
		s.config = *c
	}
	n := start(t, data, configure)
	testenv.Eventually(t, "a backup", func() bool { return !n.Stats().Backups.Newest.IsZero() })
	var err error
	s.revokedKey, err = auth.CreateAPIKey(data, "leaked", 0, auth.Scopes...)
	noError(t, err)
	s.room, s.picture = sendPicture(t, n, n)
	noError(t, n.Close())

	n = start(t, data, configure)
	sayAndShip := func() {
		s.said = sayMore(t, n, s.room, s.said)
		sent := time.Now()
		testenv.Eventually(t, "the shipped log", func() bool { return n.Stats().Backups.Log.Sent.After(sent) })
	}
	sayAndShip()
	s.older = filedamage.Read(t, data)
	noError(t, n.service.Engine().Checkpoint(t.Context()))
	noError(t, auth.RevokeAPIKey(data, strings.Split(s.revokedKey, "_")[1]))
	sayAndShip()
	s.location = map[string]filedamage.Image{"kill": filedamage.Read(t, location)}
	s.data = map[string]filedamage.Image{"kill": filedamage.Read(t, data)}
	noError(t, n.Close())
	s.location["stop"], s.data["stop"] = filedamage.Read(t, location), filedamage.Read(t, data)
	noError(t, os.Link(filepath.Join(data, "INCARNATION"), s.incarnation))
	return s
}

func (s *usedServer) reset(t *testing.T, data, location filedamage.Image) {
	file := filepath.Join(s.config.Data, "INCARNATION")
	noError(t, os.RemoveAll(file))
	noError(t, os.Link(s.incarnation, file))
	data.Write(t, s.config.Data)
	location.Write(t, s.config.Backup.Location)
}

func (s *usedServer) wantMessages(t *testing.T, n server, want []string) {
	t.Helper()
	defer strict.Check(t)
	if got := historyTexts(connect(t, n, "bob", wire.Binary), s.room); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
		t.Errorf("the history is %q, want %q", got, want)
	}
}

func (s *usedServer) hasPicture(t *testing.T, n server) bool {
	down := connect(t, n, "bob", wire.Binary).ask(&wire.Request{Download: &wire.Download{Conversation: s.room, Media: s.picture}})
	if down.Ticket == nil {
		return false
	}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, n.URL()+down.Ticket.Url, nil)
	noError(t, err)
	response, err := http.DefaultClient.Do(request)
	noError(t, err)
	defer func() { _ = response.Body.Close() }()
	got, err := io.ReadAll(response.Body)
	return err == nil && bytes.Equal(got, fileOver())
}

func (s *usedServer) wantRestorable(t *testing.T, want []string) {
	t.Helper()
	location, err := object.Open(s.config.Backup.Location)
	noError(t, err)
	data := t.TempDir()
	_, err = backup.Restore(t.Context(), location, "", vfs.Default, data, backup.RestoreOptions{Rules: Restored{Logger: quiet()}, Memory: 1})
	noError(t, err)
	noError(t, location.Close())
	n := start(t, data, func(c *Config) { c.DrainTimeout = 1 })
	s.wantMessages(t, n, want)
	if !s.hasPicture(t, n) {
		t.Error("the restored server lacks the attachment")
	}
}

// wantRefusal checks the advice in a refusal, and that the refused start has destroyed nothing.
func (s *usedServer) wantRefusal(t *testing.T, refusal error, c filedamage.Case, after string) {
	t.Log(refusal)
	says := func(text string) bool { return strings.Contains(refusal.Error(), text) }
	if !says(path.Base(c.File)) && (path.Dir(c.File) != "catalogue" || !says("catalogue")) {
		t.Error("the refusal does not name the file")
	}
	if (!says("parley backup restore") && !says("remove this file")) || (path.Ext(c.File) == ".wal" && !says("parley wal accept-loss")) {
		t.Error("the refusal names no way out")
	}
	if !maps.EqualFunc(filedamage.Read(t, s.config.Backup.Location), s.location[after], bytes.Equal) {
		t.Error("the refused start has changed the backup location")
	}
	noError(t, os.WriteFile(filepath.Join(s.config.Data, c.File), s.data[after][c.File], 0o600))
	n := start(t, s.config.Data, func(c *Config) { *c = s.config })
	s.wantMessages(t, n, s.said)
}

func TestEachFileOfAServerIsDamaged(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	s := useServer(t)
	for _, after := range testenv.Size([]string{"kill"}, []string{"kill"}, []string{"kill", "stop"}) {
		for _, c := range s.data[after].Cases(s.older) {
			t.Run(fmt.Sprint(after, " ", c), func(t *testing.T) {
				s.reset(t, c.Image, s.location[after])
				n, err := Open(s.config)
				if err != nil {
					s.wantRefusal(t, err, c, after)
					return
				}
				defer func() { _ = n.Close() }()
				s.wantMessages(t, n, s.said)
				if !s.hasPicture(t, n) && !strings.Contains(fmt.Sprint(n.health()), "attachment") {
					t.Errorf("the attachment is lost, and the status is %v", n.health())
				}
				if _, err := auth.OpenAPIKeys(s.config.Data).Check(s.revokedKey); err == nil {
					t.Error("a revoked API key is valid again")
				}
				said := sayMore(t, n, s.room, slices.Clone(s.said))
				noError(t, n.Close())
				if testenv.Long() || strings.HasPrefix(c.File, "wal/") || strings.HasPrefix(c.File, "backup") {
					s.wantRestorable(t, said)
				}
			})
		}
	}
}

// As after a crash under a release that writes no wal/END.
func TestShippedRecordsShowAnOlderLog(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	s := useServer(t)
	damaged := maps.Clone(s.data["kill"])
	delete(damaged, "wal/END")
	for name, older := range s.older {
		if path.Ext(name) == ".wal" && damaged[name] != nil {
			damaged[name] = older
		}
	}
	s.reset(t, damaged, s.location["kill"])
	for range 2 {
		n, err := Open(s.config)
		if err == nil {
			t.Fatal("the server has started", n.Close())
		}
		if !strings.Contains(err.Error(), "parley wal accept-loss") {
			t.Error(err)
		}
	}
	s.wantRestorable(t, s.said)
}
