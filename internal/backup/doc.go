// Package backup keeps copies of a store in an object store, and puts them back.
//
//	s, err := e.Snapshot(ctx, "data/snapshot")
//	b, err := backup.Create(ctx, store, backup.Source{FS: vfs.Default, Folder: "data/snapshot", Snapshot: s, Data: "data"}, backup.CreateOptions{})
//	b, err = backup.Restore(ctx, store, "", vfs.Default, "elsewhere", backup.RestoreOptions{})
//
// A backup is a list of files with their digests, and each of those files is an object. One
// that did not change since an earlier backup is not read and not sent again: the new list
// names the object that is there. The objects:
//
//	backups/<id>         a backup: a Backup as JSON, with gzip. It comes last: without it there is none
//	data/<id>/<digest>   the bytes of a file, with their SHA-256 in hexadecimal digits; sent by the run of that id
//	partial/<id>         what a run has sent so far, as a Backup too
//	erased/<erasure>     a user who was erased, without bytes; see parley.Erasure
//	revoked/<id>         an API key that was revoked, without bytes
//	revocations/<entry>  a revocation, a ban, a block, or a change of a member or a setting, without bytes
//	log/…                pieces of the log, which SendLog sends; see piece
//	shard-log/…          the log of a cluster; see docs/internals/format/shard-log.md
//	schedule/…           notes of servers that back themselves up; see docs/internals/decisions/0068-unattended-backups.md
//	encryption/…         which keys the location uses; see docs/internals/format/backup-encryption.md
//	files/…              files that these need, by their paths in the data folder
//
// A backup of a cluster with several shards is one list too, of format 2. Its paths are those of a
// node that has every shard; see Cluster.
//
// Ids begin with the time at which the run began, so they sort by it.
//
// Nothing is changed once it is there, and no run writes where another one has. So a
// run that is killed harms nothing, and the next one goes on with what it has sent. Prune takes
// away the lists first, and then what no list names. It may run beside Create, because:
//
//   - the newest backup always stays, and a run builds upon that one, and on what runs have
//     sent that did not end;
//   - what a run has sent, and what it takes over, stands in its partial list, which Prune
//     honours for a week, or is younger than the day for which Prune leaves every object.
//     PruneOptions.Reclaim shortens that only for runs that have ended.
//
// Whatever reads a file for a backup also checks it against its own checksums; see Create.
//
// Between two backups SendLog sends the log, from which Restore can go to any moment.
//
// One run at a time may make backups of a data folder, and each data folder needs a place
// of its own.
package backup
