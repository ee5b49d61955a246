package node

import (
	"encoding/json"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/release"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/totals"
	"github.com/parleychat/parley/internal/routing/link"
)

// metric is one figure of S, which is Stats or SocketStats, under its name for
// Prometheus.
type metric[S any] struct {
	name, help string
	kind       string // as docs/reference/metrics.md calls it
	of         func(*S) float64
	spread     func(*S) spread // of a histogram, in place of of
	earliest   bool            // of several processes the first moment counts, not the sum
}

func level[S any, T int | int64 | uint64 | float64](name, help string, of func(*S) T) metric[S] {
	return metric[S]{name: name, help: help, kind: "gauge", of: func(s *S) float64 { return float64(of(s)) }}
}

// moment is a time in seconds since 1970.
func moment[S any](name, help string, of func(*S) int64) metric[S] {
	m := level(name, help, of)
	m.earliest = true
	return m
}

func counter[S any](name, help string, of func(*S) uint64) metric[S] {
	return metric[S]{name: name, help: help, kind: "counter", of: func(s *S) float64 { return float64(of(s)) }}
}

// timeSpent is a counter of seconds.
func timeSpent[S any](name, help string, of func(*S) time.Duration) metric[S] {
	return metric[S]{name: name, help: help, kind: "counter", of: func(s *S) float64 { return of(s).Seconds() }}
}

// duration is a level in seconds.
func duration(name, help string, of func(*Stats) time.Duration) metric[Stats] {
	return level(name, help, func(s *Stats) float64 { return of(s).Seconds() })
}

func histogram(name, help string, unit float64, of func(*Stats) *engine.Histogram) metric[Stats] {
	return metric[Stats]{name: name, help: help, kind: "histogram", spread: func(s *Stats) spread {
		h := of(s)
		return spread{h.Count, float64(h.Sum) * unit, cumulative(h, unit)}
	}}
}

// stage is how long messages spent on a part of their way.
func stage[S any](name, help string, of func(*S) *timing.Histogram) metric[S] {
	return metric[S]{name: name, help: help, kind: "histogram", spread: func(s *S) spread {
		h, below := of(s), uint64(0)
		buckets := make(map[float64]uint64)
		for i, n := range h.Buckets[:len(h.Buckets)-1] {
			below += n
			buckets[timing.Bound(i).Seconds()] = below
		}
		return spread{h.Count, h.Sum.Seconds(), buckets}
	}}
}

// microsecond is the unit of durations that stand in a histogram.
const microsecond = 1e-6

func (m *metric[S]) desc(labels ...string) *prometheus.Desc {
	key := [2]string{m.name, strings.Join(labels, ",")}
	d, ok := descs.Load(key)
	if !ok {
		d, _ = descs.LoadOrStore(key, prometheus.NewDesc(m.name, m.help, labels, nil))
	}
	return d.(*prometheus.Desc)
}

// descs keeps descriptions by name and labels, because a scrape needs each once for every replica.
var descs sync.Map

// spread is a histogram as Prometheus has it: buckets count what is in them and below.
type spread struct {
	count   uint64
	sum     float64
	buckets map[float64]uint64
}

// value is the figure as it is in stats.
func (m *metric[S]) value(d *prometheus.Desc, s *S) prometheus.Metric {
	if m.kind == "histogram" {
		return m.histogram(d, m.spread(s))
	}
	return m.number(d, m.of(s))
}

func (m *metric[S]) histogram(d *prometheus.Desc, h spread, labels ...string) prometheus.Metric {
	return totals.Sample{Metric: prometheus.MustNewConstHistogram(d, h.count, h.sum, h.buckets, labels...), Name: m.name, Kind: m.kind, Labels: labels, Value: h.sum, Count: h.count, Buckets: h.buckets}
}

// together is the figure of several processes.
func (m *metric[S]) together(d *prometheus.Desc, of []*S, labels ...string) prometheus.Metric {
	if m.kind == "histogram" {
		all := spread{buckets: make(map[float64]uint64)}
		for _, s := range of {
			h := m.spread(s)
			all.count, all.sum = all.count+h.count, all.sum+h.sum
			for end, n := range h.buckets {
				all.buckets[end] += n
			}
		}
		return m.histogram(d, all, labels...)
	}
	sum := 0.0
	for _, s := range of {
		switch v := m.of(s); {
		case !m.earliest:
			sum += v
		case v != 0 && (sum == 0 || v < sum):
			sum = v
		}
	}
	return m.number(d, sum, labels...)
}

func (m *metric[S]) number(d *prometheus.Desc, v float64, labels ...string) prometheus.Metric {
	kind := prometheus.GaugeValue
	if m.kind == "counter" {
		kind = prometheus.CounterValue
	}
	return totals.Sample{Metric: prometheus.MustNewConstMetric(d, kind, v, labels...), Name: m.name, Kind: m.kind, Labels: labels, Value: v}
}

// cumulative maps the upper end of each bucket to what is in it and below. The
// last bucket has no end, and is in the count alone.
func cumulative(h *engine.Histogram, unit float64) map[float64]uint64 {
	buckets, below := make(map[float64]uint64), uint64(0)
	for i, n := range h.Buckets[:len(h.Buckets)-1] {
		below += n
		buckets[float64(uint64(1)<<i)*unit] = below
	}
	return buckets
}

// truth is 1 or 0.
func truth(b bool) int {
	if b {
		return 1
	}
	return 0
}

// unixOf is a time in seconds since 1970, 0 if there is none.
func unixOf(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.Unix()
}

// exported is what /metrics tells, beside Go's own figures. docs/reference/metrics.md
// is generated from it by a test.
var exported = []metric[Stats]{
	counter("parley_engine_applied_total", "Commands applied.", func(s *Stats) uint64 { return s.Engine.Applied }),
	timeSpent("parley_engine_applier_busy_seconds_total", "Time that the applier spent on commands, their replies and their pushes. At a rate near 1, it is saturated.", func(s *Stats) time.Duration { return s.Engine.ApplierBusy }),
	counter("parley_engine_refused_total", "Commands rejected when they were applied.", func(s *Stats) uint64 { return s.Engine.Refused }),
	counter("parley_engine_groups_total", "Group commits: sets of commands made durable by one log write.", func(s *Stats) uint64 { return s.Engine.Groups }),
	counter("parley_engine_flushes_total", "Heads (memtables) flushed to segments.", func(s *Stats) uint64 { return s.Engine.Flushes }),
	counter("parley_engine_refused_full_total", "Batches rejected because too many heads are waiting for a flush.", func(s *Stats) uint64 { return s.Engine.RefusedFull }),
	counter("parley_engine_refused_disk_total", "Batches rejected because the disk is nearly full.", func(s *Stats) uint64 { return s.Engine.RefusedDisk }),
	counter("parley_engine_spaced_commits_total", "Commits made while the commit interval was in use (--commit-interval).", func(s *Stats) uint64 { return s.Engine.SpacedCommits }),
	counter("parley_engine_refused_rows_total", "Batches rejected at the row limit (--rows-max).", func(s *Stats) uint64 { return s.Engine.RefusedRows }),
	counter("parley_engine_refused_memory_total", "Batches rejected because unflushed conversations fill the row memory (--row-memory).", func(s *Stats) uint64 { return s.Engine.RefusedMemory }),
	counter("parley_engine_refused_waiting_total", "Commands rejected because too many are waiting for conversations to load.", func(s *Stats) uint64 { return s.Engine.RefusedWaiting }),
	level("parley_engine_rows", "Rows in memory, excluding conversations.", func(s *Stats) int64 { return s.Engine.Rows }),
	level("parley_engine_rows_max", "Limit on rows in memory, excluding conversations (--rows-max).", func(s *Stats) int64 { return s.Engine.RowsMax }),
	level("parley_engine_row_bytes", "Memory used by conversations, in bytes.", func(s *Stats) int64 { return s.Engine.RowBytes }),
	level("parley_engine_row_bytes_max", "Limit on memory used by conversations, in bytes (--row-memory).", func(s *Stats) int64 { return s.Engine.RowMemory }),
	counter("parley_engine_rows_flushed_total", "Conversation rows written by flushes.", func(s *Stats) uint64 { return s.Engine.RowsFlushed }),
	counter("parley_engine_conversations_total", "Conversations created.", func(s *Stats) uint64 { return s.Engine.Made }),
	counter("parley_engine_loads_total", "Conversations loaded from segments.", func(s *Stats) uint64 { return s.Engine.Loads }),
	counter("parley_engine_load_errors_total", "Conversation loads that failed.", func(s *Stats) uint64 { return s.Engine.LoadErrors }),
	level("parley_engine_io_uring", "1 if conversations are loaded through io_uring.", func(s *Stats) int { return truth(s.Engine.IOUring) }),
	counter("parley_engine_evicted_total", "Conversations evicted from memory. They remain in segments.", func(s *Stats) uint64 { return s.Engine.Evicted }),
	level("parley_engine_waiting", "Commands waiting for their conversation to load.", func(s *Stats) int64 { return s.Engine.Waiting }),
	level("parley_engine_waiting_max", "Limit on commands waiting for their conversation to load.", func(s *Stats) int64 { return s.Engine.WaitingMax }),
	level("parley_engine_heads_waiting", "Closed heads (memtables) waiting for a flush.", func(s *Stats) int { return s.Engine.HeadsWaiting }),
	level("parley_engine_heads_max", "Limit on heads in memory (--heads).", func(s *Stats) int { return s.Engine.HeadsMax }),
	level("parley_engine_segments_open", "Hot segments: unsealed segments and the remainder left by sealing.", func(s *Stats) int { return s.Engine.Segments }),
	level("parley_engine_segment_bytes", "Size of hot segments, in bytes.", func(s *Stats) int64 { return s.Engine.SegmentBytes }),
	counter("parley_engine_merges_total", "Segment merges (compactions).", func(s *Stats) uint64 { return s.Engine.Merges }),
	counter("parley_engine_merged_bytes_total", "Segment bytes written by merges.", func(s *Stats) uint64 { return s.Engine.MergedBytes }),
	level("parley_engine_merges_due", "Segments waiting to be merged.", func(s *Stats) int { return s.Engine.MergesDue }),
	level("parley_engine_segments_damaged", "Corrupt segments found by a merge or the scrubber. They are left in place.", func(s *Stats) int { return s.Engine.Damaged }),
	level("parley_engine_blocks_damaged", "Corrupt blocks found by the scrubber.", func(s *Stats) int { return s.Engine.DamagedBlocks }),
	level("parley_engine_erasing_messages", "Expired or deleted-for-everyone messages whose bodies are not yet erased from disk.", func(s *Stats) int64 { return s.Engine.Erasing }),
	level("parley_engine_erase_oldest_seconds", "Unix time since which the oldest message has been waiting for erasure, updated at least hourly; 0 if there is none.", func(s *Stats) int64 { return unixOf(s.Engine.EraseOldest) }),
	duration("parley_engine_erase_within_seconds", "Deadline for erasing a message from disk, in seconds (--erase-within).", func(s *Stats) time.Duration { return s.Engine.EraseWithin }),
	counter("parley_engine_erased_bytes_total", "Segment bytes rewritten to erase messages.", func(s *Stats) uint64 { return s.Engine.ErasedBytes }),
	counter("parley_engine_scrubbed_bytes_total", "Segment bytes read by the scrubber to detect corruption.", func(s *Stats) uint64 { return s.Engine.ScrubbedBytes }),
	duration("parley_engine_scrub_every_seconds", "Target duration of a scrub of all segments (--scrub-every); 0 if scrubbing is off.", func(s *Stats) time.Duration { return max(0, s.Engine.ScrubEvery) }),
	level("parley_engine_scrub_began_seconds", "Unix time at which the current scrub started; 0 before the first.", func(s *Stats) int64 { return unixOf(s.Engine.ScrubBegan) }),
	level("parley_engine_scrub_passed_seconds", "Unix time at which the last complete scrub finished; 0 if none has.", func(s *Stats) int64 { return unixOf(s.Engine.ScrubPassed) }),
	level("parley_engine_flush_debt_bytes", "Size of the log files whose heads are closed but not flushed, in bytes.", func(s *Stats) int64 { return s.Engine.FlushDebt }),
	level("parley_engine_flush_debt_bytes_max", "Limit on the size of log files whose heads are closed but not flushed, in bytes.", func(s *Stats) int64 { return s.Engine.FlushDebtMax }),
	level("parley_engine_checkpoint_debt_bytes", "Log bytes that a restart would replay now, at most.", func(s *Stats) int64 { return s.Engine.CheckpointDebt }),
	level("parley_engine_checkpoint_debt_bytes_max", "Limit on the log bytes that a restart may have to replay.", func(s *Stats) int64 { return s.Engine.CheckpointDebtMax }),
	level("parley_engine_merge_debt_bytes", "Size of the segments waiting to be merged, in bytes.", func(s *Stats) int64 { return s.Engine.MergeDebt }),
	counter("parley_engine_flushed_bytes_total", "Segment bytes written by flushes.", func(s *Stats) uint64 { return s.Engine.FlushedBytes }),
	counter("parley_engine_body_bytes_total", "Message body bytes in flushed segments, before compression.", func(s *Stats) uint64 { return s.Engine.BodyBytes }),
	level("parley_engine_segment_messages", "Messages in hot segments.", func(s *Stats) uint64 { return s.Engine.SegmentMessages }),
	level("parley_engine_page_segments", "Sealed (warm) segments.", func(s *Stats) int { return s.Engine.Pages }),
	level("parley_engine_page_bytes", "Size of sealed segments, in bytes.", func(s *Stats) int64 { return s.Engine.PageBytes }),
	level("parley_engine_page_messages", "Messages in sealed segments.", func(s *Stats) uint64 { return s.Engine.PageMessages }),
	level("parley_archive_segments", "Segments in the archive.", func(s *Stats) int { return s.Engine.Archive.Segments }),
	level("parley_archive_bytes", "Size of archived segments, in bytes.", func(s *Stats) int64 { return s.Engine.Archive.Bytes }),
	level("parley_archive_messages", "Messages in archived segments.", func(s *Stats) uint64 { return s.Engine.Archive.Messages }),
	level("parley_archive_local_bytes", "Size of local copies of archived segments, in bytes.", func(s *Stats) int64 { return s.Engine.Archive.Local }),
	level("parley_archive_local_bytes_max", "Limit on the size of local copies of archived segments, in bytes (--archive-local).", func(s *Stats) int64 { return s.Engine.Archive.LocalMax }),
	counter("parley_archive_sent_total", "Segments uploaded to the archive.", func(s *Stats) uint64 { return s.Engine.Archive.Sent }),
	counter("parley_archive_sent_bytes_total", "Bytes uploaded to the archive.", func(s *Stats) uint64 { return s.Engine.Archive.SentBytes }),
	counter("parley_archive_sends_failed_total", "Segment uploads that failed. They are retried.", func(s *Stats) uint64 { return s.Engine.Archive.SendsFailed }),
	level("parley_clock_wrong", "1 while this node's clock is more than 10 seconds from the majority's, so that it does not lead.", func(s *Stats) int { return truth(s.Clock.Far) }),
	level("parley_clock_offset_seconds", "This node's clock minus the majority's; 0 on a standalone server or without a majority.", func(s *Stats) float64 { return s.Clock.Offset.Seconds() }),
	level("parley_clock_no_majority", "1 while no majority of the cluster's clocks agrees, so that nothing expires.", func(s *Stats) int { return truth(s.Clock.NoMajority) }),
	level("parley_clock_jump_seconds", "Size of a clock jump that expiry and retention do not follow yet; 0 if there is none.", func(s *Stats) float64 { return s.Clock.Jump.Seconds() }),
	level("parley_clock_timestamps_ahead_seconds", "How far the newest stored timestamp is in the future; 0 if less than a minute.", func(s *Stats) float64 { return s.TimestampsAhead.Seconds() }),
	level("parley_archive_failing", "1 if the last check of the archive failed, otherwise 0.", func(s *Stats) int { return min(len(s.Stores.ArchiveFault), 1) }),
	level("parley_archive_leaving", "Archive objects that are no longer read and are scheduled for deletion.", func(s *Stats) int { return s.Engine.Archive.Leaving }),
	counter("parley_archive_reads_total", "Range reads from the archive.", func(s *Stats) uint64 { return s.Engine.Archive.Reads }),
	counter("parley_archive_read_bytes_total", "Bytes read from the archive.", func(s *Stats) uint64 { return s.Engine.Archive.ReadBytes }),
	counter("parley_archive_reads_failed_total", "Range reads from the archive that failed. The client gets a retryable error.", func(s *Stats) uint64 { return s.Engine.Archive.ReadsFailed }),
	level("parley_archive_reading", "Archive reads in flight.", func(s *Stats) int { return s.Engine.Archive.Reading }),
	level("parley_archive_reading_max", "Limit on archive reads in flight. Further reads wait.", func(s *Stats) int { return s.Engine.Archive.ReadingMax }),
	counter("parley_engine_block_hits_total", "Segment block reads served from the block cache.", func(s *Stats) uint64 { return s.Engine.BlockHits }),
	counter("parley_engine_block_misses_total", "Segment block reads that missed the block cache.", func(s *Stats) uint64 { return s.Engine.BlockMisses }),
	level("parley_engine_block_bytes", "Size of the block cache, in bytes.", func(s *Stats) int64 { return s.Engine.BlockBytes }),
	level("parley_engine_block_bytes_max", "Limit on the size of the block cache, in bytes (--block-cache).", func(s *Stats) int64 { return s.Engine.BlockMax }),
	level("parley_engine_disk_free_bytes", "Free space on the data directory's disk, in bytes.", func(s *Stats) uint64 { return s.Engine.DiskFree }),
	level("parley_engine_disk_size_bytes", "Size of the data directory's disk, in bytes.", func(s *Stats) uint64 { return s.Engine.DiskSize }),
	level("parley_engine_disk_low", "1 while sends are rejected because the disk is nearly full.", func(s *Stats) int { return truth(s.Engine.DiskLow) }),

	counter("parley_wal_frames_total", "Synced writes to the write-ahead log.", func(s *Stats) uint64 { return s.Engine.Log.Frames }),
	counter("parley_wal_records_total", "Log records made durable.", func(s *Stats) uint64 { return s.Engine.Log.Records }),
	counter("parley_wal_bytes_total", "Bytes written to the log, including padding.", func(s *Stats) uint64 { return s.Engine.Log.Bytes }),
	counter("parley_wal_refused_total", "Batches rejected because every log file was in use.", func(s *Stats) uint64 { return s.Engine.Log.Refused }),
	level("parley_wal_files", "Log files on disk.", func(s *Stats) int { return s.Engine.Log.Files }),
	level("parley_wal_files_max", "Limit on log files on disk.", func(s *Stats) int { return s.Engine.Log.FilesMax }),
	histogram("parley_wal_sync_seconds", "Duration of synced log writes.", microsecond, func(s *Stats) *engine.Histogram { return &s.Engine.Log.Syncs }),
	stage("parley_stage_admission_seconds", "Time from decoding a message to submitting it to the log.", func(s *Stats) *timing.Histogram { return &s.Engine.Stages.Admission }),
	stage("parley_stage_log_seconds", "Time that a message waits for its log write to start.", func(s *Stats) *timing.Histogram { return &s.Engine.Stages.Log }),
	stage("parley_stage_sync_seconds", "Time to write and sync a message to the log.", func(s *Stats) *timing.Histogram { return &s.Engine.Stages.Sync }),
	stage("parley_stage_apply_seconds", "Time from syncing a message to applying it.", func(s *Stats) *timing.Histogram { return &s.Engine.Stages.Apply }),
	stage("parley_stage_fanout_seconds", "Time from applying a message until its receipt and pushes are in all outboxes.", func(s *Stats) *timing.Histogram { return &s.Engine.Stages.Tell }),
	histogram("parley_wal_group_records", "Records made durable per log write.", 1, func(s *Stats) *engine.Histogram { return &s.Engine.Log.Groups }),
	duration("parley_wal_slowest_sync_seconds", "Duration of the slowest log write in the last 10 seconds.", func(s *Stats) time.Duration { return s.Engine.Log.Slowest }),
	duration("parley_wal_writing_seconds", "Elapsed time of the log write in progress; 0 if there is none.", func(s *Stats) time.Duration { return s.Engine.Log.Writing }),

	level("parley_link_gateways", "Gateway processes connected to this store.", func(s *Stats) int { return len(s.Link.Gateways) }),
	level("parley_link_waiting_bytes", "Bytes queued for gateways.", func(s *Stats) int { return waitingBytes(&s.Link) }),
	counter("parley_link_begun_total", "Links opened by gateways.", func(s *Stats) uint64 { return s.Link.Links }),
	counter("parley_link_pushes_dropped_total", "Pushes dropped because a gateway was not reading. Its clients catch up by sync.", func(s *Stats) uint64 { return s.Link.PushesDropped }),
	counter("parley_link_hints_dropped_total", "Hints dropped because a gateway was not reading.", func(s *Stats) uint64 { return s.Link.HintsDropped }),
	counter("parley_link_cut_total", "Links closed because too many replies were queued for a gateway.", func(s *Stats) uint64 { return s.Link.Cut }),

	level("parley_media_files", "Attachments stored, including those that no message refers to yet.", func(s *Stats) int64 { return s.Media.Files }),
	level("parley_media_bytes", "Size of attachments, in bytes.", func(s *Stats) int64 { return s.Media.Bytes }),
	level("parley_media_bytes_max", "Limit on the total size of attachments, in bytes (--media-bytes); 0 if only the disk limits it.", func(s *Stats) int64 { return s.Media.BytesMax }),
	level("parley_media_uploads", "Uploads in progress.", func(s *Stats) int { return s.Media.Uploads }),
	level("parley_media_uploads_max", "Limit on uploads in progress (--media-uploads).", func(s *Stats) int { return s.Media.UploadsMax }),
	counter("parley_media_taken_total", "Attachments uploaded.", func(s *Stats) uint64 { return s.Media.Taken }),
	counter("parley_media_taken_bytes_total", "Attachment bytes uploaded.", func(s *Stats) uint64 { return s.Media.TakenBytes }),
	counter("parley_media_served_total", "Attachment downloads served, whole or partial.", func(s *Stats) uint64 { return s.Media.Served }),
	counter("parley_media_served_bytes_total", "Attachment bytes served.", func(s *Stats) uint64 { return s.Media.ServedBytes }),
	counter("parley_media_directed_total", "Downloads redirected to the object store.", func(s *Stats) uint64 { return s.Media.Directed }),
	counter("parley_media_store_failed_total", "Uploads, downloads and deletions that failed because the object store was unreachable or refused them.", func(s *Stats) uint64 { return s.Media.StoreFailed }),
	level("parley_media_store_failing", "1 if the last check of the attachment object store failed, otherwise 0.", func(s *Stats) int { return min(len(s.Stores.MediaFault), 1) }),
	counter("parley_media_disk_failed_total", "Uploads and downloads that failed because of a local disk error.", func(s *Stats) uint64 { return s.Media.DiskFailed }),
	counter("parley_media_swept_total", "Attachments deleted because no message refers to them.", func(s *Stats) uint64 { return s.Media.Swept }),
	counter("parley_media_refused_size_total", "Uploads rejected because the file is too large.", func(s *Stats) uint64 { return s.Media.RefusedSize }),
	counter("parley_media_refused_quota_total", "Uploads rejected by the user's daily quota.", func(s *Stats) uint64 { return s.Media.RefusedQuota }),
	counter("parley_media_refused_room_total", "Uploads rejected for lack of storage space.", func(s *Stats) uint64 { return s.Media.RefusedRoom }),
	counter("parley_media_refused_uploads_total", "Uploads rejected because too many are in progress.", func(s *Stats) uint64 { return s.Media.RefusedUploads }),
	counter("parley_media_refused_bytes_total", "Uploads rejected because the content does not match what was declared.", func(s *Stats) uint64 { return s.Media.RefusedBytes }),

	level("parley_rules_version", "Rules version in force; on a cluster node, the lowest of its replicas, or 0 without any.", func(s *Stats) int { return s.rulesVersion }),
	level("parley_rules_version_max", "Newest rules version that this release supports.", func(*Stats) int { return NewestRules }),
	level("parley_config_breaches", "Configuration checks that fail; /readyz names them.", func(s *Stats) int { return s.Misconfigured }),
	level("parley_tls_certificate_failing", "1 while the certificate is not for --domain, or requests to its authority keep failing.",
		func(s *Stats) int { return truth(s.certificateFailing) }),

	level("parley_backup_newest_seconds", "Unix time at which the newest backup of this server or cluster started, as far as this process has made it or can see it in --backup-location; 0 if there is none.", func(s *Stats) int64 { return unixOf(s.Backups.Newest) }),
	level("parley_backup_interval_seconds", "The value of --backup-every; 0 without a schedule.", func(s *Stats) float64 { return s.Schedule.Every.Seconds() }),
	counter("parley_backup_failures_total", "Attempts at a scheduled backup that failed.", func(s *Stats) uint64 { return s.Schedule.Failures }),
	level("parley_backup_prune_failing", "1 if the last attempt at pruning after a scheduled backup failed.", func(s *Stats) int { return truth(s.Schedule.PruneFailing) }),
	level("parley_backup_location_foreign", "1 if the latest backup in --backup-location belongs to another server or cluster; only the leader of shard 0 checks.", func(s *Stats) int { return truth(s.Schedule.Foreign) }),
	level("parley_backup_log_sent_seconds", "Unix time up to which the log is backed up; 0 if log backup is off.", func(s *Stats) int64 { return unixOf(s.Backups.Log.Sent) }),
	counter("parley_backup_log_gaps_total", "Gaps in the log backup: records were deleted before they were uploaded.", func(s *Stats) uint64 { return s.Backups.Log.Gaps }),
	counter("parley_backup_log_failures_total", "Log backup uploads that failed.", func(s *Stats) uint64 { return s.Backups.Log.Failures }),
	counter("parley_cluster_requests_total", "Requests routed.", func(s *Stats) uint64 { return s.Cluster.Requests }),
	counter("parley_cluster_refused_total", "Requests answered with an error.", func(s *Stats) uint64 { return s.Cluster.Refused }),
	counter("parley_cluster_repeats_total", "Duplicate sends answered by reading the original receipt.", func(s *Stats) uint64 { return s.Cluster.Repeats }),
	counter("parley_cluster_failed_total", "Requests that failed with an internal error.", func(s *Stats) uint64 { return s.Cluster.Failed }),
	counter("parley_cluster_delivered_total", "Events delivered to at least one online user.", func(s *Stats) uint64 { return s.Cluster.Delivered }),
	counter("parley_cluster_hints_total", "Presence, typing and profile hints. Each may go to many sessions.", func(s *Stats) uint64 { return s.Cluster.Hints }),
	duration("parley_cluster_expire_late_seconds", "How overdue the deletion of expired messages was at the last check, in seconds.", func(s *Stats) time.Duration { return s.Cluster.ExpireLate }),
	counter("parley_cluster_typing_dropped_total", "Typing notifications dropped by the rate limit.", func(s *Stats) uint64 { return s.Cluster.TypingDropped }),
	counter("parley_cluster_farewells_dropped_total", "Last-seen updates dropped because their queue was full.", func(s *Stats) uint64 { return s.Cluster.FarewellsDropped }),
	level("parley_calls_open", "Voice and video calls that ring or are active.", func(s *Stats) int { return s.Cluster.Calls.Open }),
	counter("parley_calls_started_total", "Calls started, including successors.", func(s *Stats) uint64 { return s.Cluster.Calls.Started }),
	counter("parley_calls_answered_total", "Ringing calls that a second user joined.", func(s *Stats) uint64 { return s.Cluster.Calls.Answered }),
	counter("parley_calls_livekit_failures_total", "Requests to LiveKit that failed.", func(s *Stats) uint64 { return s.Cluster.Calls.Failures }),
	level("parley_overloaded_log", "1 if sends were rejected in the last 5 seconds because too many wait for the log.",
		func(s *Stats) int { return truth(s.overload.log) }),
	level("parley_overloaded_workers", "1 if requests were rejected in the last 5 seconds because too many wait for a worker.",
		func(s *Stats) int { return truth(s.overload.workers) }),
	counter("parley_cluster_overloaded_submissions_total", "Requests rejected because too many batches were in flight, or they waited too long for the log.", func(s *Stats) uint64 { return s.Cluster.OverloadedSubmissions }),
	counter("parley_cluster_overloaded_queue_total", "Requests rejected because the worker queue was full.", func(s *Stats) uint64 { return s.Cluster.OverloadedQueue }),
	counter("parley_cluster_overloaded_users_total", "Requests rejected because the user had too many in the worker queue.", func(s *Stats) uint64 { return s.Cluster.OverloadedUsers }),
	counter("parley_cluster_overloaded_watches_total", "Requests rejected at the limit on watched conversations or members.", func(s *Stats) uint64 { return s.Cluster.OverloadedWatches }),
	counter("parley_cluster_overloaded_rate_total", "WebSocket requests rejected by the per-conversation rate limit (--conversation-rate).", func(s *Stats) uint64 { return s.Cluster.OverloadedRate }),
	counter("parley_cluster_followers_dropped_total", "Channel subscriptions that get no pushes because a follower limit was reached. Those users catch up by sync.", func(s *Stats) uint64 { return s.Cluster.FollowersDropped }),
	counter("parley_cluster_rooms_slowed_total", "Pushes after which a room took fewer messages than --room-rate, because delivery was behind.", func(s *Stats) uint64 { return s.Cluster.RoomsSlowed }),
	counter("parley_cluster_key_uploads_total", "Accepted requests that publish MLS key packages.", func(s *Stats) uint64 { return s.Cluster.Keys.Uploads }),
	counter("parley_cluster_key_claims_total", "One-time MLS key packages handed out.", func(s *Stats) uint64 { return s.Cluster.Keys.OneTime }),
	counter("parley_cluster_key_last_resort_claims_total", "Last-resort MLS key packages handed out because a device had no one-time package left.", func(s *Stats) uint64 { return s.Cluster.Keys.LastResort }),
	counter("parley_cluster_overloaded_keys_total", "Requests rejected by a user's rate limit on publishing or claiming key packages.", func(s *Stats) uint64 { return s.Cluster.Keys.RateLimited }),
	level("parley_cluster_key_revocations_pending", "Revoked signature keys whose encrypted conversations could not all be marked at the last attempt.", func(s *Stats) int { return s.Cluster.Keys.Revocations }),
	level("parley_cluster_submissions", "Batches in flight to the log.", func(s *Stats) int { return s.Cluster.Submissions }),
	level("parley_cluster_submissions_max", "Limit on batches in flight to the log.", func(s *Stats) int { return s.Cluster.SubmissionsMax }),
	level("parley_cluster_queue", "Requests waiting for a worker.", func(s *Stats) int { return s.Cluster.Queue }),
	level("parley_cluster_queue_max", "Limit on requests waiting for a worker.", func(s *Stats) int { return s.Cluster.QueueMax }),
	level("parley_cluster_watches", "Conversations watched, counted once per session.", func(s *Stats) int { return s.Cluster.Watches }),
	level("parley_cluster_watches_max", "Limit on conversations watched, over all sessions.", func(s *Stats) int { return s.Cluster.WatchesMax }),
	level("parley_cluster_watched", "Members of watched conversations whose presence is tracked.", func(s *Stats) int { return s.Cluster.Watched }),
	level("parley_cluster_watched_max", "Limit on members whose presence is tracked.", func(s *Stats) int { return s.Cluster.WatchedMax }),
	level("parley_cluster_followers", "Channel subscriptions of online users.", func(s *Stats) int { return s.Cluster.Followers }),
	level("parley_cluster_followers_max", "Limit on channel subscriptions of online users.", func(s *Stats) int { return s.Cluster.FollowersMax }),
	level("parley_cluster_badges", "Unread conversations tracked for users who requested a badge count.", func(s *Stats) int { return s.Cluster.Badges }),
	level("parley_cluster_badges_max", "Limit on conversations tracked for badge counts.", func(s *Stats) int { return s.Cluster.BadgesMax }),
	level("parley_cluster_farewells", "Last-seen updates waiting to be written.", func(s *Stats) int { return s.Cluster.Farewells }),
	level("parley_cluster_farewells_max", "Limit on last-seen updates waiting to be written.", func(s *Stats) int { return s.Cluster.FarewellsMax }),

	level("parley_presence_users", "Users with a session on this node.", func(s *Stats) int { return s.Presence.Users }),
	level("parley_presence_watched", "Users whose presence is being watched.", func(s *Stats) int { return s.Presence.Watched }),
	level("parley_presence_queue", "Writes queued for Redis.", func(s *Stats) int { return s.Presence.Queue }),
	level("parley_presence_queue_max", "Limit on writes queued for Redis.", func(s *Stats) int { return s.Presence.QueueMax }),
	counter("parley_presence_dropped_total", "Redis writes dropped because the queue was full. All entries are then rewritten.", func(s *Stats) uint64 { return s.Presence.Dropped }),
	counter("parley_presence_rewrites_total", "Full rewrites of this node's entries in Redis.", func(s *Stats) uint64 { return s.Presence.Rewrites }),
	counter("parley_presence_written_total", "Entries written or removed in Redis.", func(s *Stats) uint64 { return s.Presence.Written }),
	counter("parley_presence_lookups_total", "Presence lookups, one per user.", func(s *Stats) uint64 { return s.Presence.Lookups }),
	counter("parley_presence_cache_hits_total", "Presence lookups served from the local cache.", func(s *Stats) uint64 { return s.Presence.CacheHits }),
	counter("parley_presence_beats_total", "Lease renewals.", func(s *Stats) uint64 { return s.Presence.Beats }),
	counter("parley_presence_beats_missed_total", "Lease renewals that failed.", func(s *Stats) uint64 { return s.Presence.BeatsMissed }),
	counter("parley_presence_void_total", "Stale entries of dead gateways removed from Redis.", func(s *Stats) uint64 { return s.Presence.Void }),
	counter("parley_presence_void_dropped_total", "Removals of stale entries postponed because their queue was full.", func(s *Stats) uint64 { return s.Presence.VoidDropped }),
	counter("parley_presence_degraded_total", "Presence lookups answered without Redis.", func(s *Stats) uint64 { return s.Presence.Degraded }),
	level("parley_presence_away", "1 while Redis is unreachable.", func(s *Stats) int { return truth(!s.Presence.DegradedSince.IsZero()) }),
	level("parley_presence_superseded", "1 while another gateway is using this gateway's name.", func(s *Stats) int { return truth(s.Presence.Superseded) }),

	counter("parley_auth_checked_total", "Tokens accepted after a signature check.", func(s *Stats) uint64 { return s.Auth.Checked }),
	counter("parley_auth_remembered_total", "Tokens accepted from the cache.", func(s *Stats) uint64 { return s.Auth.Remembered }),
	counter("parley_auth_refused_total", "Tokens rejected.", func(s *Stats) uint64 { return s.Auth.Refused }),
	level("parley_auth_entries", "Tokens in the cache.", func(s *Stats) int { return s.Auth.Entries }),

	counter("parley_spans_sent_total", "Trace spans exported to the collector.", func(s *Stats) uint64 { return s.Spans.Sent }),
	counter("parley_spans_failed_total", "Trace spans that could not be exported.", func(s *Stats) uint64 { return s.Spans.Failed }),
	counter("parley_spans_messages_dropped_total", "Sampled messages and REST requests not traced because the export queue was full.", func(s *Stats) uint64 { return s.Spans.Dropped }),

	counter("parley_rest_requests_total", "REST API requests.", func(s *Stats) uint64 { return s.REST.Requests }),
	counter("parley_rest_overloaded_total", "REST API requests rejected by the global or per-caller limit.", func(s *Stats) uint64 { return s.REST.Overloaded }),
	counter("parley_rest_failed_total", "REST API requests that failed with an internal error.", func(s *Stats) uint64 { return s.REST.Failed }),
	level("parley_rest_running", "REST API requests in progress.", func(s *Stats) int { return s.REST.Running }),
	level("parley_rest_running_max", "Limit on REST API requests in progress.", func(s *Stats) int { return s.REST.RunningMax }),
}

// exportedOfSockets is what /metrics tells of each process that holds sockets. Of
// gateways that are processes of their own it has the name as a label.
var exportedOfSockets = []metric[SocketStats]{
	level("parley_gateway_sessions", "Open WebSocket sessions.", func(s *SocketStats) int { return s.Gateway.Sessions }),
	level("parley_gateway_sessions_max", "Limit on WebSocket sessions (--sessions).", func(s *SocketStats) int { return s.Gateway.SessionsMax }),
	level("parley_gateway_outbox_bytes", "Memory of all send buffers: the outboxes, and what the kernel cannot send yet.", func(s *SocketStats) int64 { return s.Gateway.OutboxBytes }),
	timeSpent("parley_gateway_poller_cpu_seconds_total", "Mean CPU time of the pollers, which read and write the sockets of a process (Linux only). At a rate near 1, all are saturated.", func(s *SocketStats) time.Duration { return s.Gateway.PollerCPU }),
	level("parley_gateway_partial_bytes", "Bytes buffered for partially received messages.", func(s *SocketStats) int64 { return s.Gateway.PartialBytes }),
	stage("parley_stage_in_seconds", "Time to read a message from its socket and decrypt it, including the wait for its batch of reads.", func(s *SocketStats) *timing.Histogram { return &s.Gateway.Stages.In }),
	stage("parley_stage_decode_seconds", "Time to decode a message after it is read.", func(s *SocketStats) *timing.Histogram { return &s.Gateway.Stages.Decode }),
	stage("parley_stage_out_seconds", "Time from queuing a receipt or push in an outbox until the kernel accepts it.", func(s *SocketStats) *timing.Histogram { return &s.Gateway.Stages.Out }),
	counter("parley_gateway_opened_total", "Sessions opened.", func(s *SocketStats) uint64 { return s.Gateway.Opened }),
	counter("parley_gateway_ended_total", "Sessions closed.", func(s *SocketStats) uint64 { return s.Gateway.Ended }),
	counter("parley_gateway_requests_total", "Requests accepted from sessions.", func(s *SocketStats) uint64 { return s.Gateway.Requests }),
	counter("parley_gateway_frames_total", "Replies and pushes written.", func(s *SocketStats) uint64 { return s.Gateway.Frames }),
	counter("parley_gateway_writes_total", "Socket writes. More frames per write means a lower cost per frame.", func(s *SocketStats) uint64 { return s.Gateway.Writes }),
	counter("parley_gateway_bytes_total", "Bytes written to sockets.", func(s *SocketStats) uint64 { return s.Gateway.Bytes }),
	counter("parley_gateway_compressed_total", "Compressed socket writes.", func(s *SocketStats) uint64 { return s.Gateway.Compressed }),
	counter("parley_gateway_saved_bytes_total", "Bytes saved by compression.", func(s *SocketStats) uint64 { return s.Gateway.Saved }),
	counter("parley_gateway_pushes_total", "Pushes, counted once per session.", func(s *SocketStats) uint64 { return s.Gateway.Pushes }),
	counter("parley_gateway_pushes_dropped_total", "Pushes dropped. The clients catch up by sync.", func(s *SocketStats) uint64 { return s.Gateway.PushesDropped }),
	counter("parley_gateway_hints_total", "Hints, counted once per session.", func(s *SocketStats) uint64 { return s.Gateway.Hints }),
	counter("parley_gateway_hints_dropped_total", "Hints dropped because an outbox was full.", func(s *SocketStats) uint64 { return s.Gateway.HintsDropped }),
	counter("parley_gateway_panics_total", "Connections closed after a panic in their handler.", func(s *SocketStats) uint64 { return s.Gateway.Panics }),
	counter("parley_gateway_refused_handshakes_total", "Handshakes rejected for a malformed request, a disallowed origin or an invalid token.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Handshakes }),
	level("parley_gateway_handshakes_waiting", "Handshakes waiting for token verification.", func(s *SocketStats) int { return s.Gateway.Handshakes }),
	counter("parley_gateway_refused_authenticating_total", "Handshakes rejected because the token verification queue was full or timed out.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Authenticating }),
	counter("parley_gateway_refused_sessions_total", "Handshakes rejected at the session limit (--sessions).", func(s *SocketStats) uint64 { return s.Gateway.Refused.Sessions }),
	counter("parley_gateway_refused_user_sessions_total", "Handshakes rejected at the per-user session limit.", func(s *SocketStats) uint64 { return s.Gateway.Refused.UserSessions }),
	counter("parley_gateway_refused_stopping_total", "Handshakes and requests rejected during shutdown.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Stopping }),
	counter("parley_gateway_refused_frames_total", "Sessions closed for an invalid WebSocket frame.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Frames }),
	counter("parley_gateway_closed_bombs_total", "Sessions closed because consecutive compressed messages exceeded the size limit when decompressed.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Bombs }),
	counter("parley_gateway_refused_messages_total", "Sessions closed for a payload that cannot be decoded.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Messages }),
	counter("parley_gateway_refused_requests_total", "Requests rejected because the session had too many in flight.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Requests }),
	counter("parley_gateway_refused_crowded_total", "Requests rejected at the memory limit for all outboxes.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Crowded }),
	counter("parley_gateway_refused_shed_total", "Sends rejected because the gateway was behind in reading its sockets.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Shed }),
	counter("parley_gateway_refused_rate_total", "Requests rejected by the per-session request rate limit.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Rate }),
	counter("parley_gateway_refused_byte_rate_total", "Requests rejected by the per-session byte rate limit.", func(s *SocketStats) uint64 { return s.Gateway.Refused.ByteRate }),
	counter("parley_gateway_refused_user_rate_total", "Requests rejected by the per-user request rate limit.", func(s *SocketStats) uint64 { return s.Gateway.Refused.UserRate }),
	counter("parley_gateway_refused_user_byte_rate_total", "Requests rejected by the per-user byte rate limit.", func(s *SocketStats) uint64 { return s.Gateway.Refused.UserByteRate }),
	counter("parley_gateway_closed_floods_total", "Sessions closed for repeatedly exceeding a rate limit.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Floods }),
	counter("parley_gateway_closed_slow_replies_total", "Sessions closed because too many replies were unread.", func(s *SocketStats) uint64 { return s.Gateway.Refused.SlowReplies }),
	counter("parley_gateway_closed_slow_reads_total", "Sessions closed because the client stopped reading for too long.", func(s *SocketStats) uint64 { return s.Gateway.Refused.SlowReads }),
	counter("parley_gateway_closed_slow_parts_total", "Sessions closed because the rest of a message did not arrive in time.", func(s *SocketStats) uint64 { return s.Gateway.Refused.SlowParts }),
	counter("parley_gateway_closed_memory_total", "Sessions closed at the memory limit for all send buffers, because they held the most.",
		func(s *SocketStats) uint64 { return s.Gateway.Refused.Evicted }),
	counter("parley_gateway_closed_partials_total", "Sessions closed at the memory limit for partially received messages.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Partials }),
	counter("parley_gateway_closed_dead_total", "Sessions closed after missed heartbeats.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Dead }),
	counter("parley_gateway_closed_expired_total", "Sessions closed because their token expired.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Expired }),
	counter("parley_gateway_closed_replaced_total", "Sessions closed because another session took over their stream.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Replaced }),
	counter("parley_gateway_closed_revoked_total", "Sessions closed because their device was revoked.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Revoked }),
	counter("parley_gateway_dropped_outbox_total", "Pushes dropped because the session's outbox was full.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Outboxes }),
	counter("parley_gateway_dropped_stale_total", "Pushes dropped because the client had stopped reading.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Stale }),
	counter("parley_gateway_dropped_memory_total", "Pushes dropped at the memory limit for all outboxes.", func(s *SocketStats) uint64 { return s.Gateway.Refused.Memory }),

	counter("parley_uplink_links_total", "Links that the gateway opened to the store.", func(s *SocketStats) uint64 { return s.Uplink.Links }),
	counter("parley_uplink_refused_total", "Requests rejected with a retryable error because the link to the store was down.", func(s *SocketStats) uint64 { return s.Uplink.Refused }),
	counter("parley_uplink_resent_total", "Requests that were in flight when the link to a cluster's leader ended, and were kept for the next leader.", func(s *SocketStats) uint64 { return s.Uplink.Resent }),
	level("parley_uplink_held_bytes", "Size of the unanswered requests that a cluster's gateway keeps for a failover.", func(s *SocketStats) int64 { return s.Uplink.HeldBytes }),

	level("parley_http_connections", "Open connections that are not WebSocket sessions.", func(s *SocketStats) int { return s.Front.Waiting }),
	level("parley_http_connections_max", "Limit on connections that are not WebSocket sessions. Further connections wait.", func(s *SocketStats) int { return s.Front.WaitingMax }),
	level("parley_http_queue", "Accepted connections waiting to be served.", func(s *SocketStats) int { return s.Front.Queue }),
	level("parley_http_queue_max", "Limit on accepted connections waiting to be served. Above it, the oldest are closed.", func(s *SocketStats) int { return s.Front.QueueMax }),
	level("parley_http_addresses", "Distinct client addresses with an open connection.", func(s *SocketStats) int { return s.Front.Addresses }),
	level("parley_overloaded_connections",
		"1 if, in the last 5 seconds, new connections waited for over a second or were refused at a limit.",
		func(s *SocketStats) int { return truth(s.Front.Overloaded) }),
	level("parley_overloaded_sockets", "1 if a poller was far behind in reading its sockets in the last 5 seconds.",
		func(s *SocketStats) int { return truth(s.Gateway.Overloaded) }),
	counter("parley_http_dropped_total",
		"Connections closed before they were served: the client gave up, or they waited too long or were too many.",
		func(s *SocketStats) uint64 { return s.Front.Dropped }),
	counter("parley_http_refused_headers_total", "Connections closed or rejected at the limits on the memory of TLS hellos and headers.",
		func(s *SocketStats) uint64 { return s.Front.Headers }),
	counter("parley_http_closed_silent_total", "Connections that sent no request and were closed to admit new ones.", func(s *SocketStats) uint64 { return s.Front.Silent }),
	counter("parley_http_refused_address_total", "Connections rejected at the per-address limit (--address-connections).", func(s *SocketStats) uint64 { return s.Front.Address }),
	counter("parley_http_refused_descriptors_total", "Connections rejected because the process is low on file descriptors.", func(s *SocketStats) uint64 { return s.Front.Descriptors }),
	counter("parley_http_refused_proxy_total", "Connections rejected for a missing, invalid or unexpected PROXY protocol header (--proxy-from).", func(s *SocketStats) uint64 { return s.Front.Proxy }),
	counter("parley_http_accept_errors_total", "Accept calls that failed for lack of file descriptors or memory.", func(s *SocketStats) uint64 { return s.Front.AcceptErrors }),
	counter("parley_tls_certificate_errors_total", "TLS certificate reloads that failed.", func(s *SocketStats) uint64 { return s.Front.CertificateErrors }),
	moment("parley_tls_certificate_expires_seconds", "Unix time at which the TLS certificate expires; 0 without TLS.", func(s *SocketStats) int64 { return unixOf(s.Front.CertificateExpires) }),
}

func waitingBytes(s *link.HubStats) (n int) {
	for i := range s.Gateways {
		n += s.Gateways[i].WaitingBytes
	}
	return n
}

// collector reads the stats once for each scrape.
type collector struct {
	stats          func() Stats
	linked         bool   // the sockets are those of gateways
	own            string // the name of a gateway in this process besides those, if there is one
	descs, sockets []*prometheus.Desc
}

func newCollector(stats func() Stats, linked bool) *collector {
	c := &collector{stats: stats, linked: linked}
	for i := range exported {
		c.descs = append(c.descs, exported[i].desc())
	}
	var labels []string
	if linked {
		labels = []string{"gateway"}
	}
	for i := range exportedOfSockets {
		c.sockets = append(c.sockets, exportedOfSockets[i].desc(labels...))
	}
	c.sockets = append(c.sockets, pollerCPU.desc(append(labels, "poller")...))
	return c
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range append(c.descs, c.sockets...) {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(to chan<- prometheus.Metric) {
	stats := c.stats()
	for i := range exported {
		to <- exported[i].value(c.descs[i], &stats)
	}
	if !c.linked {
		collectSockets(to, []*SocketStats{&stats.SocketStats})
		return
	}
	byName := gatewaysByName(&stats.Link)
	if c.own != "" {
		byName[c.own] = []*SocketStats{&stats.SocketStats}
	}
	for name, gateways := range byName {
		collectSockets(to, gateways, name)
	}
}

// gatewaysByName are the stats of the gateways that have told theirs. One that is
// being replaced shares its name with the next: their figures are added up.
func gatewaysByName(s *link.HubStats) map[string][]*SocketStats {
	of := make(map[string][]*SocketStats)
	for _, g := range s.Gateways {
		stats := new(SocketStats)
		if json.Unmarshal(g.Stats, stats) == nil {
			of[g.Name] = append(of[g.Name], stats)
		}
	}
	return of
}

func (n *Node) metrics() *prometheus.Registry {
	return newRegistry(newCollector(n.Stats, n.hub != nil), eventsCollector{func() *shardLeader { return &n.shardLeader }},
		totals.Collector(n.ports.rest.collect), totals.Collector(n.collectOutages))
}

// newRegistry adds the metrics of every process to those of some collectors.
func newRegistry(own ...prometheus.Collector) *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(own...)
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "parley_build_info", Help: "Always 1. The version label is the server version.", ConstLabels: prometheus.Labels{"version": release.Version()},
	})
	build.Set(1)
	runtime := collectors.NewGoCollector(collectors.WithGoCollectorRuntimeMetrics(collectors.MetricsGC, collectors.MetricsScheduler))
	r.MustRegister(build, runtime, collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}
