package main

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"time"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/node"
)

// storeFlags are those of a process that holds a store.
type storeFlags struct {
	node                                            node.Config
	head, reserve, rowMemory, blockCache, scrubRate size
	listIndex                                       size
	archive                                         string
	archiveRate, archiveLocal                       size
	media                                           mediaSizes
	mediaStore                                      string
	compress                                        bool
	redis                                           redisFlags
	events                                          eventFlags
	backups                                         backupFlags
	check                                           bool // serve --check: nothing may be written
	signIn                                          signInFlags
}

// mediaSizes are the bounds of files that are numbers of bytes.
type mediaSizes struct{ file, user, storage, all, reserve size }

func (s *storeFlags) add(f *pflag.FlagSet) {
	c := &s.node
	s.head, s.reserve, s.rowMemory, s.blockCache = size(64<<20), size(512<<20), size(1<<30), size(64<<20)
	s.scrubRate, s.archiveRate = size(32<<20), size(16<<20)
	s.media = mediaSizes{file: 100 << 20, user: 2 << 30, storage: 1 << 30, reserve: 2 << 30}

	f.StringVar(&c.Data, "data", "data", "data `directory`; created if it does not exist")
	group(f, groupGeneral)

	f.BoolVar(&c.Dev, "dev", false, "development mode: generate a signing key in the data directory and issue tokens to anyone; never use in production")
	f.BoolVar(&c.DevOnProductionData, "dev-on-production-data", false, "allow --dev on a data directory that was served without it, or restored from one; anyone can then sign in as its users")
	f.StringVar(&c.Keys, "keys", "", "JWK Set `file` with the keys that verify tokens (see \"parley keygen\"); reloaded when it changes")
	f.StringVar(&c.JWKSURL, "jwks-url", "", "`URL` of your identity provider's JWK Set: HTTPS, or HTTP on loopback; requires --issuer (default: found by OpenID discovery at --issuer, unless only --keys is used)")
	f.StringVar(&c.Issuer, "issuer", "", "required value of the iss claim in tokens: the URL of your identity provider (default: any issuer)")
	f.Var((*audiences)(&c.Audiences), "audience",
		"accepted `values` of the aud claim in tokens; set it so that tokens issued for other apps are rejected")
	f.StringVar(&c.SubjectClaim, "subject-claim", "",
		"`name` of the token claim that holds the user ID, such as oid for Microsoft Entra ID (default: sub)")
	f.BoolVar(&c.RequireTenant, "require-tenant", false,
		"refuse the token of a user or a moderator that lacks the claim tenant; without this, such a token belongs to tenant 0")
	f.StringVar(&c.Login, "login", "", "`URL` or path from which the web messenger fetches a token for the user signed in to your app (default: users paste a token)")
	s.signIn.add(f, c)
	group(f, groupAuth)

	addBrandFlags(f, &c.Brand)
	group(f, groupBrand)

	f.DurationVar(&c.Chat.EditWindow, "edit-window", 0, "how long after sending an author can edit a message (default: no limit)")
	f.DurationVar(&c.Chat.DeleteWindow, "delete-window", 0, "how long after sending an author can delete a message for everyone; group admins always can (default: no limit)")
	f.DurationVar(&c.Chat.Retention, "retention", 0, "delete messages older than this in all conversations; at least 1h (default: keep forever)")
	f.BoolVar(&c.Chat.RefuseBlocked, "refuse-blocked", false, "return a \"blocked\" error to blocked senders instead of a normal receipt")
	f.BoolVar(&c.Chat.FreeTextReactions, "free-text-reactions", false, "accept any text as a reaction (default: an emoji or a short code)")
	f.IntVar(&c.Chat.ReportRate, "report-rate", node.DefaultReportRate, "maximum reports per hour from one user; -1 for no limit")
	f.IntVar(&c.Chat.RoomRate, "room-rate", node.DefaultRoomRate,
		"maximum messages per second from all followers of one room, each of whom can send one per second; -1 for neither limit")
	f.IntVar(&c.KeyRate, "key-rate", node.DefaultKeyRate,
		"maximum REST requests per second from one API key to one shard, not counting appends to streamed replies")
	f.BoolVar(&c.Chat.OwnerRooms, "owner-rooms", false,
		"let a channel's owner make it public and let its followers write (default: only your backend can, with an API key)")
	f.DurationVar(&c.Cluster.StreamTimeout, "stream-timeout", time.Minute, "how long a streamed reply stays open without an append; the server then finishes it with the text so far")
	f.IntVar(&c.Cluster.ConversationRate, "conversation-rate", 0, "maximum WebSocket sends per second to one conversation, and as many edits, reactions and other changes for each user; clients retry the excess (default: only the per-user rate limit)")
	f.Var(choice{&c.Chat.BackendCreates, "anyone", "backend"}, "create-conversations", "`who` can create conversations: anyone, or only your backend, with an API key")
	f.Var(choice{&c.Chat.BackendNames, "anyone", "backend"}, "set-names", "`who` can set display names: anyone, each their own, or only your backend, with an API key")
	f.Var(choice{&c.Chat.BackendDeletes, "anyone", "backend"}, "delete-messages",
		"`who` can delete messages for everyone and set timers: anyone, or only your backend and moderators, which ends users' timers")
	f.Var((*encryptPolicy)(&c.Chat.Encrypt), "encrypt-conversations",
		"`who` can turn on end-to-end encryption: anyone, backend (with an API key) or nobody; encrypted conversations stay encrypted")
	f.BoolVar(&c.Console, "console", false, "serve the admin console at /console/, where moderators sign in (default: only with --dev or --moderators)")
	f.BoolVar(&c.Chat.UserSearch, "user-search", false, "let users find the other users of their tenant by display name (default: only with --dev)")
	f.Var(choice{&c.Chat.PresenceToMembers, "participants", "members"}, "shared-presence", "`whose` presence a shared conversation shows: participants, who have taken part in it, or all members, even if a stranger added them")
	addLinkPreviewFlags(f, &c.LinkPreviews)
	addCallFlags(f, &c.Calls)
	group(f, groupMessages)

	f.Var(&s.media.file, "media-size", "maximum size of one attachment")
	f.IntVar(&c.Media.UserFilesMax, "media-user-files", 1000, "maximum number of attachments that a user can upload per UTC day")
	f.Var(&s.media.user, "media-user-bytes", "maximum bytes that a user can upload per UTC day")
	f.Var(&s.media.storage, "media-user-storage", "maximum total size of one user's encrypted backups and other user files")
	f.IntVar(&c.Media.UploadsMax, "media-uploads", 64, "concurrent uploads; one user can take a sixteenth, and a quarter more are kept for users who have none")
	f.Var(&s.media.all, "media-bytes", "maximum total size of all attachments; 0 means no limit")
	f.Var(&s.media.reserve, "media-reserve",
		"reject uploads when free disk space falls below this; keep it above --disk-reserve; a small volume lowers the default")
	f.StringVar(&s.mediaStore, "media-store", "", "`location` for new attachments: s3://BUCKET/PREFIX or a directory (default: the data directory)")
	f.BoolVar(&c.Media.Relay, "media-relay", false, "serve downloads from --media-store through the server instead of redirecting clients to it")
	group(f, groupMedia)

	f.IntVar(&c.Chat.Engine.Partitions, "partitions", 256, "number of partitions in a new store, up to 4096; an existing store keeps its own")
	f.DurationVar(&c.Chat.Engine.SealAfter, "seal-after", 30*24*time.Hour, "age at which messages are sealed into immutable files under pages/")
	f.BoolVar(&s.compress, "compress", true, "compress segments during merges (compaction); false uses a third of the CPU and twice the disk space")
	f.BoolVar(&c.Chat.Engine.Buffered, "buffered-log", false, "write the log through the page cache with fsync instead of O_DIRECT; equally safe but slower, and automatic where O_DIRECT is unsupported")
	f.DurationVar(&c.Chat.Engine.ScrubEvery, "scrub-every", 7*24*time.Hour, "time for one background pass that checks all segments for corruption; keep it below your backup retention; 0 disables scrubbing")
	f.Var(&s.scrubRate, "scrub-rate", "maximum bytes per second that scrubbing reads")
	f.DurationVar(&c.Chat.Engine.EraseWithin, "erase-within", 7*24*time.Hour, "deadline for removing deleted and expired messages from disk; at least 1m, and shorter values cause more writes")
	f.Var(&s.reserve, "disk-reserve", "reject sends when free disk space falls below this; a small volume lowers the default")
	f.IntVar(&c.Chat.Rules, "rules-version", 0, "highest rules `version` to enable in the store, at least 9; keep the current one to allow a rollback after an upgrade (default: the newest)")
	group(f, groupStorage)

	f.Var(&s.head, "head-size", "size of each head (memtable) and its log file, from 8MiB to 1GiB; larger heads mean fewer row writes but slower starts; --memory can lower the default")
	f.DurationVar(&c.Chat.Engine.CommitInterval, "commit-interval", node.DefaultCommitInterval,
		"how long a busy server or shard (from about 200 messages/s) collects messages for each sync, at most 40ms; "+
			"0 turns that off, which lowers latency and costs more CPU")
	f.IntVar(&c.Chat.Engine.HeadGrowth, "head-growth", 0, "how many times --head-size a head (memtable) of a standalone server "+
		"may reach under sustained load, from 1 to 4; 0 means 4 if there is memory to spare and neither --head-size nor --heads is set")
	f.IntVar(&c.Chat.Engine.HeadsMax, "heads", 4, "maximum heads (memtables) in memory, each of --head-size; at least 2, and more absorb longer disk stalls")
	f.Var(&s.rowMemory, "row-memory", "memory for conversation state; conversations that do not fit are loaded from disk on demand; --memory can lower the default")
	f.IntVar(&c.Chat.Engine.RowsMax, "rows-max", 20_000_000, "maximum user, account and token rows, which all stay in memory (three per user); at the limit, new users are rejected")
	f.Var(&s.blockCache, "block-cache", "memory for caching recently read message blocks; --memory can lower the default")
	s.listIndex = 512 << 20
	f.Var(&s.listIndex, "list-index-memory",
		"maximum memory for the index that filters the admin list of conversations, built on first use; --memory can lower the default")
	addMemoryFlag(f)
	group(f, groupMemory)

	f.StringVar(&s.archive, "archive", "", "`location` to move old messages to: s3://BUCKET/PREFIX or a directory (default: keep them in the data directory)")
	f.DurationVar(&c.Chat.Engine.ArchiveAfter, "archive-after", 365*24*time.Hour, "age at which messages move to --archive; at least --seal-after")
	f.Var(&s.archiveRate, "archive-rate", "maximum bytes per second uploaded to --archive")
	f.Var(&s.archiveLocal, "archive-local", "how much of the newest archived data to also keep on local disk, while there is space")
	f.DurationVar(&c.Chat.Engine.ArchiveKeep, "archive-keep", 30*24*time.Hour, "how long to keep archive objects that an erasure replaced, because older backups refer to them")
	f.BoolVar(&c.Chat.Engine.ArchiveAlone, "archive-alone", false, "let a restored store delete archive objects left by the original store; set only if the original is permanently gone")
	group(f, groupArchive)

	s.backups.add(f, &c.Backup)

	s.redis.add(f, &c.Presence)
	f.StringVar(&c.Presence.Gateway, "gateway", "", "unique `name` of this server among those that share Redis (default: derived from the host name and data directory)")
	group(f, groupPresence)

	s.events.add(f)

	f.StringVar(&c.AdminListen, "admin-listen", "", "`address` (HOST:PORT, or PORT for loopback) for /metrics, /healthz, /readyz and /debug/pprof/; it has no authentication, so keep it private (default: disabled)")
	f.DurationVar(&c.SlowSync, "slow-sync", time.Second, "log write latency above which health checks report a slow disk")
	f.Float64Var(&c.TraceShare, "trace-share", 0.001, "`fraction` of messages, from 0 to 1, exported as OpenTelemetry traces if OTEL_EXPORTER_OTLP_ENDPOINT is set")
	group(f, groupMonitoring)
}

// config checks what was asked for.
func (s *storeFlags) config(f *pflag.FlagSet) (node.Config, error) {
	c := s.node
	if err := cmp.Or(s.checkAuth(), s.checkRanges(), s.backups.apply(&c.Backup), s.checkBackupLocations(f, &c)); err != nil {
		return c, err
	}
	if _, err := url.Parse(c.Login); err != nil || !loginForm.MatchString(c.Login) {
		return c, usagef("--login (%q) must be a URL such as https://app.example.com/chat-token or a path such as /chat-token", c.Login)
	}
	if err := s.signIn.apply(f, &c); err != nil {
		return c, err
	}
	c.Console = c.Console || (c.Dev || len(c.Moderators.Scopes) > 0) && !f.Changed("console")
	c.Chat.UserSearch = c.Chat.UserSearch || c.Dev && !f.Changed("user-search")
	c.Chat.Engine.HeadSize, c.Chat.Engine.ReserveBytes = usableHeadSize(s.head), uint64(s.reserve)
	if c.Chat.Engine.ScrubRate = int(s.scrubRate); c.Chat.Engine.ScrubEvery == 0 {
		c.Chat.Engine.ScrubEvery = -1 // the engine's 0 is its default
	}
	if c.Chat.Engine.CommitInterval == 0 {
		c.Chat.Engine.CommitInterval = -1 // a node's 0 is its default
	}
	c.Chat.Engine.RowMemory, c.Chat.Engine.BlockCache, c.Chat.Engine.MergeRaw = int(s.rowMemory), int(s.blockCache), !s.compress
	c.ListIndexMemory = int(s.listIndex)
	m := &s.media
	c.Media.SizeMax, c.Media.UserBytesMax, c.Media.BytesMax, c.Media.ReserveBytes = int64(m.file), int64(m.user), int64(m.all), int64(m.reserve)
	c.Media.UserStorageMax = int64(m.storage)
	if err := s.openMediaStore(&c); err != nil {
		return c, err
	}
	if s.archive != "" {
		var err error
		if c.Chat.Engine.Archive, err = s.openObjects(s.archive); err != nil {
			return c, fmt.Errorf("%w: --archive: %w", errUsage, err)
		}
	}
	if s.archive == "" && s.archiveLocal > 0 {
		return c, fmt.Errorf("%w: --archive-local requires --archive", errUsage)
	}
	c.Chat.Engine.ArchiveRate, c.Chat.Engine.ArchiveLocal = int(s.archiveRate), int64(s.archiveLocal)
	err := cmp.Or(s.redis.apply(f, &c.Presence), s.events.apply(f, &c))
	return c, err
}

// loginForm is that of --login: nothing, an address on the web, or a path. The host becomes a part of
// the page's Content-Security-Policy, so it has no other characters than hosts have.
var loginForm = regexp.MustCompile(`^$|^(https?://([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]+)?(/[!-~]*)?|/[!-.0-\[\]-~][!-~]*)$`)

// openMediaStore opens the store of files, which ends with the process.
func (s *storeFlags) openMediaStore(c *node.Config) (err error) {
	if s.mediaStore == "" {
		if c.Media.Relay {
			return fmt.Errorf("%w: --media-relay requires --media-store", errUsage)
		}
		return nil
	}
	if c.Media.Store, err = s.openObjects(s.mediaStore); err != nil {
		return fmt.Errorf("%w: --media-store: %w", errUsage, err)
	}
	return nil
}

// addSocketFlags adds those of a process that holds the sockets of clients.
func addSocketFlags(f *pflag.FlagSet, c *node.GatewayConfig) {
	f.StringVar(&c.Listen, "listen", "127.0.0.1:8080", "`address` for client connections, as HOST:PORT, or PORT for loopback; use 0.0.0.0:8080 for all interfaces")
	addFrontFlags(f, c)
	f.StringSliceVar(&c.Gateway.Origins, "origin", nil, "browser `origins` allowed to connect and to call the REST API, in addition to the server's own, such as https://app.example.com; * allows all")
	f.BoolVar(&c.Gateway.Compression, "compression", false, "enable WebSocket compression (permessage-deflate) for clients that support it")
	f.IntVar(&c.Gateway.SessionsMax, "sessions", sessionsDefaultMin,
		"maximum WebSocket sessions per process (default: computed from file descriptors and memory, at most 250,000)")
	f.IntVar(&c.Gateway.Pollers, "pollers", 0, "threads per process that read and write sockets (default: one for every two cores, at most 8)")
	f.DurationVar(&c.Gateway.Heartbeat, "heartbeat", 30*time.Second, "interval between pings; a session that is silent for two intervals is closed")
	f.DurationVar(&c.DrainTimeout, "drain-timeout", 10*time.Second,
		"how long a graceful shutdown waits for sessions to receive pending responses; in a cluster, also the longest wait for a load balancer")
	group(f, groupNetwork)
}

func checkSocketFlags(c *node.GatewayConfig) error {
	if n := c.Gateway.SessionsMax; n < 1 || n > node.SessionsMax {
		return usagef("--sessions (%d) must be between 1 and %d", n, node.SessionsMax)
	}
	if n := c.Gateway.Pollers; n < 0 || n > pollersMax {
		return usagef("--pollers (%d) must be between 1 and %d, or 0 to follow the number of cores", n, pollersMax)
	}
	for _, o := range c.Gateway.Origins {
		if !originForm.MatchString(o) || ownPort.MatchString(o) {
			return usagef("--origin (%q) must be * or an origin such as https://app.example.com, without a path or a default port", o)
		}
	}
	return checkFrontFlags(c)
}

// A browser names the origin of a page by scheme and host, and the port where it is not that
// of the scheme. Pages from files have none: they come as "file://" or "null". Anything else
// would never match.
var (
	originForm = regexp.MustCompile(`^(\*|null|file://)$|^[A-Za-z][A-Za-z0-9+.-]*://([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]+)?$`)
	ownPort    = regexp.MustCompile(`(?i)^(http:.*:80|https:.*:443)$`)
)
