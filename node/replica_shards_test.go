package node

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/settings"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// Node 3 starts as a spare, and node 0 ends as one. The session on node 3 lasts throughout.
func TestNodesHostSeveralShards(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	w := startShards(t, 4, 1, nil)
	for _, name := range []string{auth.DevelopmentKeyFile, push.VAPIDKeyFile} {
		founder, err := os.ReadFile(filepath.Join(w.configs[0].Data, name))
		spare, spareErr := os.ReadFile(filepath.Join(w.configs[3].Data, name))
		if err := errors.Join(err, spareErr); err != nil || !bytes.Equal(founder, spare) {
			t.Errorf("the spare has another %s: %v", name, err)
		}
	}
	ann := connect(t, w.nodes[3], "ann", wire.Binary)
	var rooms [2][]byte // one for each half
	for rooms[0] == nil || rooms[1] == nil {
		room := ann.persist(&wire.Request{Create: &wire.Create{Title: "garden"}}).GetState().GetConversation()
		rooms[shard.Partition(parley.DefaultTenant, [16]byte(room), 8)/4] = room
	}
	var sent []string
	send := func(text string) {
		t.Helper()
		sent = append(sent, text)
		for _, room := range rooms {
			wantCode(t, ann.persist(ann.text(room, uint32(len(sent)), text)), parley.OK)
		}
	}
	send("whole")

	for _, at := range []parley.PartitionID{0, 8, 9} {
		if status, text := w.tool(http.MethodPost, fmt.Sprint("/cluster/split?at=", at), ""); status != http.StatusBadRequest {
			t.Errorf("split at %d: %d %s", at, status, text)
		}
	}
	whole := w.nodes[0].Stats().Engine.BlockMax
	w.split(4)
	send("split")
	w.awaitShards(2)
	wantMetrics(t, w.nodes[0], `parley_replica_voters{shard="0"} 3`,
		`parley_replica_voters{shard="4"} 3`, "parley_replica_shards 2", "parley_auth_entries ")
	wantMetrics(t, w.nodes[1], fmt.Sprintln("parley_rules_version", NewestRules))
	wantMetrics(t, w.nodes[3], "parley_rules_version 0", "parley_replica_shards 0", "parley_gateway_sessions{")
	var caches int64
	for _, s := range w.nodes[0].replicas.All() {
		caches += s.Engine().Stats().BlockMax
	}
	if caches != whole {
		t.Errorf("the block caches of two replicas may take %d bytes, want %d", caches, whole)
	}
	tiers, err := ReadTiers(t.Context(), w.configs[0].Data)
	if w.check(err); !strings.Contains(fmt.Sprint(tiers.Segments), "shards/4/") {
		t.Errorf("the tiers lack the child: %+v", tiers.Segments)
	}

	w.transferShard(0, 1)
	w.transferShard(4, 1)
	w.kill(1)
	send("killed")
	w.start(1)
	w.awaitShards(2)

	w.move(0, 0, 3)
	w.move(4, 0, 3)
	testenv.Eventually(t, "the deletion of node 0's replicas", func() bool { return len(w.nodes[0].host.Members()) == 0 })
	if children, err := member.Children(w.configs[0].Data); err != nil || len(children) > 0 {
		t.Errorf("node 0 still has the shards %v: %v", children, err)
	}
	if _, err := Open(w.configs[0].Config); err == nil || !strings.Contains(err.Error(), "--peers") {
		t.Errorf("a standalone server in the spare's directory: %v", err)
	}
	keys, err := apikeys.Open(t.Context(), w.configs[0].Data)
	if w.check(err); reflect.ValueOf(keys).Elem().FieldByName("leader").IsNil() {
		t.Error("the spare's directory keeps API keys of its own")
	}
	w.transferShard(0, 2)
	w.transferShard(4, 2)
	w.stop(2)
	for _, id := range []shard.ID{0, 4} {
		w.wantHandedOver(id, 2, 1, 3)
	}
	send("moved")
	w.awaitShards(2)
	reader := connect(t, w.nodes[0], "ann", wire.Binary)
	for _, room := range rooms {
		if got := storedTexts(reader, room); len(got) == 0 || !slices.Equal(got[1:], sent) { // after the group's creation
			t.Errorf("history = %q, want %q", got, sent)
		}
	}
}

func TestSettingsReachAllShards(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	w := startShards(t, 2, 2, nil)
	set := func(window time.Duration) {
		t.Helper()
		if status, text := w.tool(http.MethodPatch, settings.Path, fmt.Sprintf(`{"edit-window":%q}`, window)); status != http.StatusOK {
			t.Fatal(status, text)
		}
	}
	window := func() time.Duration {
		_, l := w.shardLeader(4)
		return chat.SettingsOf(l.service).EditWindow
	}
	if set(time.Hour); window() != time.Hour {
		t.Errorf("the child's window is %v after the change was confirmed", window())
	}

	// A change that nobody announces, as when the child was down.
	_, l := w.shardLeader(shard.Meta)
	_, err := settings.Change(t.Context(), l.term, map[string]any{"edit-window": "2h"})
	w.check(err)
	testenv.Eventually(t, "the child's window", func() bool { return window() == 2*time.Hour })
}
