package node

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/cluster/backups/unattended"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/cluster/peer"
)

// A breach of a requirement in docs/operate/configuration-checks.md degrades a server, and does not stop it. The texts
// are public, so they name settings but no paths or addresses.

const (
	backupLocationSetting = "--backup-location"
	backupKeySetting      = "--backup-key-file"
)

// checkRequirements logs and returns the breaches that show in the configuration alone.
func (c *Config) checkRequirements() (breaches []string) {
	if kind := datadir.NetworkFileSystem(c.Data); kind != "" {
		breaches = append(breaches, "--data is on "+kind+", but must be on a local file system")
	}
	const day = 24 * time.Hour
	e, kept := &c.Chat.Engine, (*unattended.Config)(&c.Backup).KeptFor()
	if keep := cmp.Or(e.ArchiveKeep, 30*day); e.Archive != nil && kept > keep {
		breaches = append(breaches, fmt.Sprintf("backups are kept for up to %v, but may need archive objects that are deleted after "+
			"--archive-keep (%v)", kept, keep))
	}
	for _, breach := range breaches {
		c.Logger.Warn("misconfigured: " + breach)
	}
	if scrub := cmp.Or(e.ScrubEvery, 7*day); kept > 0 && kept < scrub {
		c.Logger.Warn("backups are kept for less than --scrub-every, so none may be intact when corruption is found", "kept", kept)
	}
	return breaches
}

func misconfigured(breaches []string) (why []reason) {
	for _, breach := range breaches {
		why = append(why, reason{"misconfigured", breach, false})
	}
	return why
}

func withoutEmpty(texts []string, more ...string) []string {
	return slices.DeleteFunc(slices.Concat(texts, more), func(text string) bool { return text == "" })
}

func (n *Node) breaches() []string { return withoutEmpty(n.stores.breaches, n.backups.Fault()) }

func (r *Replica) breaches() []string {
	all := withoutEmpty(r.stores.breaches, r.backups.keeper.Fault(), r.log.Stopped())
	if flags := r.stores.sharing.Unshared(); len(flags) > 0 {
		all = append(all, "the nodes do not share the directory of "+strings.Join(flags, ", "))
	}
	if names := r.stores.sharing.Settings.Differing(); len(names) > 0 {
		all = append(all, "the nodes disagree about "+strings.Join(names, ", "))
	}
	return all
}

func (r *Replica) sharedSettings() map[string]string {
	values := map[string]string{backupKeySetting: r.backups.keys.Newest()}
	if more := r.config.SharedSettings; more != nil {
		maps.Copy(values, more())
	}
	return values
}

// allHaveBackupKey implements unattended.KeeperOptions.AllHaveKey.
func (r *Replica) allHaveBackupKey(ctx context.Context, first bool) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	client := r.host.Client()
	shards, err := client.AwaitMap(ctx)
	if err != nil {
		return err
	}
	if first {
		shards = nil
	}
	nodes := client.CallableNodes()
	for _, s := range shards {
		status, err := client.Shard(s.From).Status(ctx)
		if err != nil {
			return fmt.Errorf("cannot list the nodes of shard %d: %w", s.From, err)
		}
		for _, n := range status.Nodes {
			if n.Role != peer.RoleNone {
				nodes = append(nodes, n.Address)
			}
		}
	}
	slices.Sort(nodes)
	nodes = slices.DeleteFunc(slices.Compact(nodes), func(address string) bool { return address == r.host.Address() })
	found := r.stores.sharing.Settings.Compare(ctx, client, nodes)
	for _, address := range nodes {
		if differing, answered := found[address]; !answered {
			return fmt.Errorf("%s is unreachable, or runs a release that cannot encrypt", address)
		} else if slices.Contains(differing, backupKeySetting) {
			return fmt.Errorf("%s has another last key, or none; restart it with the same file", address)
		}
	}
	return nil
}

// noneHasBackupKey implements unattended.KeeperOptions.NoneHasKey.
func (r *Replica) noneHasBackupKey(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	client := r.host.Client()
	found := r.stores.sharing.Settings.Compare(ctx, client, client.CallableNodes())
	for _, address := range slices.Sorted(maps.Keys(found)) {
		if slices.Contains(found[address], backupKeySetting) {
			return fmt.Errorf("%s has a key and this node, %s, has none; restart it with the same file", address, r.host.Address())
		}
	}
	return nil
}
