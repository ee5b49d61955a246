package node

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/internal/cluster/convert"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// backupWorld is a restWorld with an archive and a destination for backups.
type backupWorld struct {
	restWorld
	clock                         testClock
	archive, attachments, backups object.Store
	names                         int
}

func (w *backupWorld) configure(_ int, c *ReplicaConfig) {
	const day = 24 * time.Hour
	e := &c.Chat.Engine
	c.Media.Store, e.Archive, e.Now, e.MergeRaw = w.attachments, w.archive, w.clock.now, true
	e.SealEvery, e.SealAfter, e.ArchiveAfter = day, day, day
}

// newUser creates a user whose home is in a third of the partitions.
func (w *backupWorld) newUser(home int) (name string) {
	for ; name == "" || third(chat.HomePartition(0, name, 8)) != home; w.names++ {
		name = fmt.Sprint("user", w.names)
	}
	w.must(w.key, "POST /v1/admin/users", fmt.Sprintf(`{"users":[{"user":%q,"name":"Name"}]}`, name), nil)
	return name
}

// newGroup creates a group in a third of the partitions, and returns its path.
func (w *backupWorld) newGroup(in int) string {
	for ; ; w.names++ {
		var made rest.Inspected
		w.must(w.key, "POST /v1/admin/conversations", fmt.Sprintf(`{"as":"shop","kind":"group","external_id":"%d"}`, w.names), &made)
		id, err := parley.ParseConversationID(made.ID)
		if w.check(err); third(shard.Partition(0, id, 8)) == in {
			w.names++
			return "/conversations/" + made.ID
		}
	}
}

func (w *backupWorld) token(user string) string {
	return tokenOf(w.t, w.nodes[0], fmt.Sprintf(`{"user":%q}`, user))
}

// say adds a user to a group, and sends a text as them.
func (w *backupWorld) say(user, group, text string) {
	w.must(w.key, "POST /v1/admin"+group+"/members", fmt.Sprintf(`{"users":[%q]}`, user), nil)
	w.must(w.token(user), "POST /v1"+group+"/messages", fmt.Sprintf(`{"text":%q}`, text), nil, "Idempotency-Key", text)
}

func (w *backupWorld) snapshot(node int) *snapshot.Source {
	w.t.Helper()
	s, err := snapshot.OpenSource(w.t.Context(), w.configs[node].Data, quiet())
	w.check(err)
	return s
}

func (w *backupWorld) create(s *snapshot.Source) *backup.Backup {
	w.t.Helper()
	b, err := backup.Create(w.t.Context(), w.backups, s.Source, backup.CreateOptions{})
	w.check(errors.Join(err, s.Close()))
	return b
}

func TestBackupOfShards(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	w, ctx, file := &backupWorld{}, t.Context(), []byte("GIF89a and a picture")
	for _, s := range []*object.Store{&w.archive, &w.attachments, &w.backups} {
		var err error
		*s, err = object.Open(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
	}
	w.trio = startShards(t, 4, 1, w.configure)
	keys, err := apikeys.Open(ctx, w.configs[0].Data)
	w.check(err)
	leaked, err := keys.Create(ctx, "leaked", 0, auth.Scopes...)
	w.check(err)
	w.key, err = keys.Create(ctx, "test", 0, auth.Scopes...)
	w.check(err)

	// All shards share an archived segment from before the splits.
	ann, erased := w.newUser(0), w.newUser(1)
	var files [3]string
	for i := range w.groups {
		w.groups[i] = w.newGroup(i)
		w.say(ann, w.groups[i], fmt.Sprint("old-", i))
		w.say(erased, w.groups[i], fmt.Sprint("secret-", i))
		w.tokens[0] = w.token(ann)
		files[i] = w.upload(0, w.groups[i]+"/media", file)
		w.must(w.tokens[0], "POST /v1"+w.groups[i]+"/messages",
			fmt.Sprintf(`{"text":"file","media":[%q]}`, files[i]), nil, "Idempotency-Key", "k")
	}
	filler := slices.Repeat([]string{fmt.Sprintf(`{"from":%q,"at":"2020-01-01T00:00:00Z","text":"filler"}`, ann)}, segment.PageMessages)
	for _, group := range w.groups {
		w.must(w.key, "POST /v1/admin"+group+"/messages", `{"messages":[`+strings.Join(filler, ",")+`]}`, nil, "Idempotency-Key", "k")
	}
	_, l := w.shardLeader(0)
	w.check(l.service.Engine().Checkpoint(ctx))
	w.clock.pass(5 * 24 * time.Hour)
	testenv.Eventually(t, "the archive", func() bool {
		_, l := w.shardLeader(0)
		return l.service.Engine().Settle(ctx) == nil && l.service.Engine().Stats().Archive.Segments > 0
	})
	w.split(3)
	w.split(6)
	w.awaitShards(3)
	w.move(6, 0, 3)
	w.move(3, 1, 3)

	// The copy of shard 0 is older than the others. It lacks a user, and a partition of another.
	joiner := w.newUser(0)
	early := w.snapshot(3)
	ghost := w.newUser(0)
	w.say(ghost, w.groups[2], "secret-of-the-ghost")
	w.say(joiner, w.groups[2], "joined")
	later := w.snapshot(0)
	later.Cluster.Shards[0] = early.Cluster.Shards[0]
	incomplete := later.Source
	incomplete.Cluster = &backup.Cluster{Partitions: 8, Shards: later.Cluster.Shards[:2]}
	if _, err := backup.Create(ctx, w.backups, incomplete, backup.CreateOptions{}); err == nil ||
		!strings.Contains(err.Error(), "6-7 are missing") {
		t.Errorf("a backup without shard 6: %v", err)
	}
	w.split(7) // the snapshots outlast it
	first := w.create(later)
	w.check(early.Close())
	w.awaitShards(4)
	if _, err := snapshot.Take(ctx, w.configs[2].Data, quiet()); err == nil || !strings.Contains(err.Error(), "several shards") {
		t.Errorf("a snapshot of shard 0 alone: %v", err)
	}

	// The next backup takes the erasures and the revocation along.
	for _, user := range []string{erased, ghost} {
		w.must(w.key, "DELETE /v1/admin/users/"+user+"?messages=true", "", nil)
	}
	list, err := keys.List(ctx)
	w.check(err)
	w.check(keys.Revoke(ctx, list[slices.IndexFunc(list, func(k auth.APIKey) bool { return k.Name == "leaked" })].ID))
	second := w.create(w.snapshot(1))
	if _, sent := second.Sent(); len(second.Shards) != 4 || sent >= second.Size() {
		t.Errorf("the second backup has %d shards, and has sent %d of %d bytes", len(second.Shards), sent, second.Size())
	}
	report, err := backup.Verify(ctx, w.backups, backup.VerifyOptions{Sample: 1})
	if w.check(err); report.Backups != 2 || len(report.Flaws) > 0 {
		t.Errorf("verification: %+v", report)
	}

	// A stopped node is enough if it has every shard.
	for i := range w.nodes {
		w.stop(i)
	}
	w.same("the shards of a stopped node", len(w.create(w.snapshot(2)).Shards), 4)
	if _, err := snapshot.OpenSource(ctx, w.configs[3].Data, quiet()); err == nil || !strings.Contains(err.Error(), "0-2 are missing") {
		t.Errorf("a backup of a stopped node without shard 0: %v", err)
	}
	if _, err := Open(w.configs[3].Config); err == nil || !strings.Contains(err.Error(), "--peers") {
		t.Errorf("a standalone server on a node without shard 0: %v", err)
	}

	w.trio = startNodes(t, 4, func(i int, c *ReplicaConfig) {
		if w.configure(i, c); i != 0 {
			return
		}
		_, err := backup.Restore(ctx, w.backups, first.ID, vfs.Default, c.Data,
			backup.RestoreOptions{Rules: Restored{Logger: quiet(), Archive: w.archive}})
		w.check(err)
		if _, err := OpenReplica(*c); err == nil || !strings.Contains(err.Error(), "cluster init") {
			t.Errorf("a node on the restored directory: %v", err)
		}
		config := convert.Config{Data: c.Data, Addresses: c.Peers, Archive: w.archive, Logger: quiet()}
		if _, err := convert.Run(ctx, config); err == nil || !strings.Contains(err.Error(), "--media-store") {
			t.Errorf("init without the attachments: %v", err)
		}
		config.Media = w.attachments
		for _, already := range []bool{false, true} {
			done, err := convert.Run(ctx, config)
			w.check(err)
			w.same("already initialized", done.Already, already)
		}
	})
	w.tokens[0] = w.token(ann)
	for i, group := range w.groups {
		history := w.must(w.key, "GET /v1/admin"+group+"/messages?limit=100", "", nil)
		if !bytes.Contains(history, fmt.Append(nil, "old-", i)) || bytes.Contains(history, []byte("secret")) {
			t.Errorf("the history of group %d: %s", i, history)
		}
		w.same("an attachment", w.download(0, group+"/media/"+files[i]), file)
		status, _ := w.final(leaked, "GET /v1/admin"+group, "")
		w.same("the status for a revoked key", status, http.StatusUnauthorized)
		w.send(0, i, "after the restore")
	}
	status, _ := w.final(w.key, "GET /v1/admin/users/"+erased+"/export", "")
	w.same("the status for an erased user", status, http.StatusNotFound)
	var changes rest.Changes
	w.must(w.token(joiner), "GET /v1/sync", "", &changes)
	w.same("the conversations of a user who joined during the backup", len(changes.Conversations), 1)

	testenv.Eventually(t, "three replicas of each shard", func() bool {
		return !slices.ContainsFunc([]shard.ID{0, 3, 6}, func(id shard.ID) bool {
			members, _ := w.client().Shard(id).Members()
			return len(members) != 3
		})
	})
	last := w.snapshot(3) // it fails unless all shards have one incarnation
	if last.Snapshot.Incarnation == first.Incarnation {
		t.Error("the restored cluster has the old incarnation")
	}
	w.check(last.Close())
	testenv.Eventually(t, "the leaders to delete their snapshots", func() bool {
		left, _ := filepath.Glob(filepath.Join(member.Outgoing(w.configs[0].Data, 0), "*"))
		return len(left) == 0
	})
}
