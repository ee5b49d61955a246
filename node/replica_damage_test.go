package node

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/filedamage"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func TestEachFileOfAReplicaIsDamaged(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	const victim = 2
	w := startTrio(t, nil)
	w.transfer(0)
	connect(t, w.nodes[0], "bob", wire.Binary)
	room := connect(t, w.nodes[0], "ann", wire.Binary).direct("bob")
	said := sayMore(t, w.nodes[0], room, nil)
	w.stop(victim)
	w.start(victim)
	w.transfer(victim)
	older := filedamage.Read(t, w.configs[victim].Data)
	w.check(w.nodes[w.leader()].leader().service.Engine().Checkpoint(t.Context()))
	said = sayMore(t, w.nodes[0], room, said)

	// The others stop first, so that neither image of the victim is outdated.
	w.kill(0)
	w.kill(1)
	images := map[string]filedamage.Image{"kill": filedamage.Read(t, w.configs[victim].Data)}
	w.stop(victim)
	images["stop"] = filedamage.Read(t, w.configs[victim].Data)
	others := []filedamage.Image{filedamage.Read(t, w.configs[0].Data), filedamage.Read(t, w.configs[1].Data)}
	marker, link := filepath.Join(w.configs[victim].Data, "cluster.json"), filepath.Join(t.TempDir(), "link")
	w.check(os.Link(marker, link))

	for after, image := range images {
		for _, c := range image.Cases(older) {
			t.Run(fmt.Sprint(after, " ", c), func(t *testing.T) {
				w := &trio{t: t, configs: w.configs, nodes: make([]*Replica, 3)}
				defer w.stopAll()
				w.check(os.RemoveAll(marker))
				w.check(os.Link(link, marker))
				for i, image := range append(others[:2:2], c.Image) {
					image.Write(t, w.configs[i].Data)
				}
				w.start(0)
				w.start(1)
				r, err := OpenReplica(w.configs[victim])
				if err != nil && strings.Contains(err.Error(), c.File) && strings.Contains(err.Error(), "remove this file") {
					w.check(os.Remove(filepath.Join(w.configs[victim].Data, c.File)))
					r, err = OpenReplica(w.configs[victim])
				}
				w.check(err)
				w.nodes[victim] = r
				w.awaitReady()
				w.transfer(victim)
				if got := historyTexts(connect(t, r, "bob", wire.Binary), room); !slices.Equal(slices.Sorted(slices.Values(got)), said) {
					t.Errorf("the history is %q, want %q", got, said)
				}
			})
		}
	}
}

func TestTheOnlyVoterRefusesALostLogFile(t *testing.T) {
	t.Parallel()
	w := startNodes(t, 1, nil)
	connect(t, w.nodes[0], "bob", wire.Binary)
	room := connect(t, w.nodes[0], "ann", wire.Binary).direct("bob")
	w.stop(0)
	w.startAll()
	said := sayMore(t, w.nodes[0], room, nil)
	image := filedamage.Read(t, w.configs[0].Data)
	w.stop(0)
	maps.DeleteFunc(image, func(name string, content []byte) bool {
		return path.Ext(name) == ".wal" && bytes.Contains(content, []byte(said[2]))
	})
	image.Write(t, w.configs[0].Data)

	r, err := OpenReplica(w.configs[0])
	if err == nil {
		ctx, cancel := context.WithTimeout(t.Context(), late)
		defer cancel()
		err = r.Run(ctx)
	}
	if err == nil || !strings.Contains(err.Error(), ".wal") || !strings.Contains(err.Error(), "parley cluster restore") {
		t.Errorf("the start: %v", err)
	}
}
