package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/backups/restore"
	"github.com/parleychat/parley/internal/cluster/backups/shipping"
	"github.com/parleychat/parley/internal/cluster/backups/unattended"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

// ErrReopen is returned by Replica.Run when an empty node has closed because of Config.Backup, as it does
// before a restore. Call ReplicaConfig.Prepare and OpenReplica again.
var ErrReopen = unattended.ErrRestart

// Prepare must precede Open if Backup is set. For an empty data directory it waits until the locations can be read, and
// restores it or refuses a location that has another server's backups. After an accepted loss of log records, it fetches the
// uploaded erasures and revocations. Meanwhile it answers /healthz and /readyz.
func (c Config) Prepare(ctx context.Context) error {
	c, err := c.withDefaults()
	start := &unattended.Start{Config: unattended.Config(c.Backup), Data: c.Data, Logger: c.Logger}
	if err == nil && start.AfterLossDue() {
		return c.unreadyDuring(start, func() error { return start.AfterLoss(ctx) })
	}
	if err != nil || !start.StandaloneDue() {
		return err
	}
	rules := Restored{Logger: c.Logger, Archive: c.Chat.Engine.Archive}
	return c.unreadyDuring(start, func() error { return start.Standalone(ctx, rules) })
}

// Prepare is Config.Prepare for OpenReplica. It runs the restore that follows ErrReopen, or that was interrupted.
func (c ReplicaConfig) Prepare(ctx context.Context) error {
	if phase, err := restore.PhaseOf(c.Data); err != nil || phase == restore.None {
		return err
	}
	if err := c.Check(); err != nil {
		return err
	}
	err := c.prepare()
	self := c.Advertise
	if self == "" && err == nil {
		self, err = member.Address(c.ClusterListen, c.Peers)
	}
	if err != nil {
		return err
	}
	start := &unattended.Start{Config: unattended.Config(c.Backup), Data: c.Data, Logger: c.Logger}
	return c.unreadyDuring(start, func() error {
		return start.Cluster(ctx, restore.Config{
			Addresses:     append([]string{self}, slices.DeleteFunc(slices.Clone(c.Peers), func(p string) bool { return p == self })...),
			ClusterListen: c.ClusterListen, Credentials: c.Credentials, Zone: c.Zone, Replicas: min(c.Replicas, len(c.Peers)),
			Archive: c.Chat.Engine.Archive,
		})
	})
}

// unreadyDuring answers on the public port while work runs: /healthz with 200, and all else with 503.
func (c *Config) unreadyDuring(start *unattended.Start, work func() error) error {
	if c.Gateways { // they have the port
		return work()
	}
	open, err := listenPublic(c.Listen, nil)
	if err != nil {
		return err
	}
	front, err := newFront(open, c.Front, c.Logger)
	if err != nil {
		return err
	}
	p := newPorts(c.Logger)
	p.openPublic(front, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isREST(r.URL.Path) {
			answerUnavailable(w, r, "restoring")
			return
		}
		status := http.StatusServiceUnavailable
		if r.URL.Path == "/healthz" {
			status = http.StatusOK
		}
		because(reason{"restoring", cmp.Or(start.Reason(), "reading the backup location"), true}).answer(w, status)
	}))
	return errors.Join(work(), p.close())
}

// replicaBackups is a node's part in what Config.Backup asks for.
type replicaBackups struct {
	gate   unattended.Gate
	keys   encrypted.Keys
	keeper *unattended.Keeper // nil without a location
	opened object.Store       // nil unless the node has opened ReplicaConfig.Backups itself
}

func (r *Replica) openBackups() (err error) {
	c, b := &r.config, &r.backups
	b.gate.Config, b.gate.Data, b.gate.Logger = unattended.Config(c.Backup), c.Data, c.Logger
	b.gate.Shared = func(ctx context.Context) error {
		return r.stores.sharing.Require(ctx, r.host.Client(), r.host.Address(), c.Peers)
	}
	b.keys, err = encrypted.Load(c.Backup.KeyFile)
	if err != nil {
		return fmt.Errorf("node: %w", err)
	}
	r.revocations.Keys, r.stores.sharing.Settings.Values = b.keys, r.sharedSettings
	if c.Backups == nil && c.Backup.Location != "" {
		b.opened, err = unattended.Open(c.Backup.Location)
		if err != nil {
			return fmt.Errorf("node: --backup-location: %w", err)
		}
		c.Backups = b.opened
		if b.gate.InDirectory() {
			r.stores.sharing.Watch(backupLocationSetting, unattended.ForProbes(b.opened, c.Backup.Location))
		}
	}
	if c.Backups != nil {
		c.Backups = b.keys.Wrap(c.Backups, c.Data)
		r.log, r.uploader = shipping.NewLog(c.Backups, &r.replicas, c.Logger), backup.NewUploader(c.Backups)
		r.log.Scheduled = c.Backup.Every > 0
	}
	if c.Backup.Location != "" {
		b.keeper = r.newKeeper()
	}
	return nil
}

func (b *replicaBackups) close() {
	if b.opened != nil {
		_ = b.opened.Close() // the node has given up what still uses it
	}
}

func (r *Replica) watchBackups(ctx context.Context) {
	c, b := &r.config, &r.backups
	r.watching.Go(func() {
		if err := b.gate.Run(ctx, r.host, c.Peers); err != nil {
			r.ports.fail(err)
		}
	})
	if b.keeper != nil {
		r.watching.Go(func() { b.keeper.Run(ctx) })
	}
}

func (r *Replica) newKeeper() *unattended.Keeper {
	c := &r.config
	return unattended.NewKeeper(unattended.KeeperOptions{
		Config: unattended.Config(c.Backup), Data: c.Data, Store: c.Backups, Logger: c.Logger,
		AllHaveKey: r.allHaveBackupKey, NoneHasKey: r.noneHasBackupKey,
		Leads: func() bool { return r.leaderOf(shard.Meta) != nil }, Gaps: func() uint64 { return r.log.Notes().Gaps },
		Incarnation: func() (own parley.Incarnation) {
			for _, s := range r.replicas.All() {
				if s.Use(func(store *chat.Service) { own = engine.StoredIncarnation(store.Engine()) }) {
					break
				}
			}
			return own
		},
	})
}

// closeToReopen closes the node on the gate's request.
func (r *Replica) closeToReopen(request error) error {
	r.config.Logger.Info("closing the node", "cause", request)
	err := r.Close()
	if err == nil && errors.Is(request, unattended.ErrRestore) {
		err = restore.MarkDue(r.config.Data)
	}
	if err != nil {
		return err
	}
	return ErrReopen
}
