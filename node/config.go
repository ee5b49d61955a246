package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/gateway"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/base/text/wordlist"
	"github.com/parleychat/parley/internal/base/tracing"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/backups/unattended"
	"github.com/parleychat/parley/internal/leader"
	"github.com/parleychat/parley/internal/leader/livekit"
	"github.com/parleychat/parley/internal/leader/presence"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/routing/link"
)

// DefaultCommitInterval is a node's default for Config.Chat.Engine.CommitInterval. A negative value turns the interval off.
const DefaultCommitInterval = 15 * time.Millisecond

// DefaultKeyRate is the default of Config.KeyRate.
const DefaultKeyRate = rest.DefaultKeyRate

// DefaultReportRate is the default of Config.Chat.ReportRate.
const DefaultReportRate = chat.DefaultReportRate

// DefaultRoomRate is the default of Config.Chat.RoomRate.
const DefaultRoomRate = chat.DefaultRoomRate

// NewestRules is the highest value of Config.Chat.Rules.
const NewestRules = chat.NewestRules

// Config is a node's. Data must be set, and either Dev or at least one of Keys, JWKSURL and Issuer.
type Config struct {
	// Data is the folder of the store. It is made where it is missing.
	Data string

	// Listen is the address of the public port. Default 127.0.0.1:8080.
	Listen string

	// Gateways has the sockets of clients held by other processes: gateways, which
	// reach this one over a Unix socket in the data folder. There is no public port
	// then, and Listen means nothing. See OpenGateway.
	Gateways bool

	// Front tunes the public port: who is let in, and whether TLS ends there. Logger
	// belongs to the node.
	Front gateway.ListenerOptions

	// AdminListen is the address for metrics and profiles, which are not for
	// strangers. Empty: there is none.
	AdminListen string

	// Memory is the bytes that the server may use. Below 4 GiB it lowers the limits on buffers that have
	// no option of their own. Default: they are not lowered.
	Memory int

	// ListIndexMemory is rest.Options.ListIndexMemory, for each shard that the node leads.
	ListIndexMemory int

	// KeyRate is rest.Options.KeyRate, for each shard that the node leads.
	KeyRate int

	// Dev trusts a key that is made in the data folder, and gives tokens to
	// whoever asks. It is for trying Parley out.
	Dev bool

	// DevOnProductionData allows Dev on a data directory that was served without it.
	DevOnProductionData bool

	// Console serves the admin console at /console/. With Dev, it needs no API key.
	Console bool

	// DevUsers are the users that the page offers for a login, with Dev. Default
	// ann, bob, cem and dora.
	DevUsers []string

	// Login, where set, is where the page asks for tokens of whoever is logged in at an
	// app: an http or https URL, or a path on the page's own host. docs/operate/messenger.md says what
	// it answers. Empty: the page asks people for a token, or with Dev for a name.
	Login string

	// Keys is the file of the keys that tokens are checked with. It is reloaded when it
	// changes. It excludes Dev.
	Keys string

	// JWKSURL is the URL of an identity provider's JSON Web Key Set: HTTPS, or HTTP
	// on loopback. It requires Issuer, excludes Dev and may be combined with Keys.
	JWKSURL string

	// Issuer and Audience, where set, must stand in every token. They exclude Dev. Without
	// Keys and JWKSURL, the keys are found by OpenID discovery at Issuer.
	Issuer, Audience string

	// Audiences are accepted like Audience, and SubjectClaim replaces sub; see auth.Options. They exclude Dev.
	Audiences    []string
	SubjectClaim string

	// RequireTenant refuses the token of a user or a moderator that lacks the claim tenant.
	RequireTenant bool

	// OIDC makes the messenger sign users in at Issuer. It excludes Login.
	OIDC OIDCConfig

	// Moderators sign in to the admin console at Issuer.
	Moderators ModeratorConfig

	// NameClaim and PictureClaim name the token claims that fill the empty fields of a profile when its user
	// connects. With Chat.BackendNames, the name claim also replaces a name. Empty: none.
	NameClaim, PictureClaim string

	// Brand is the messenger's name, logo and colour.
	Brand BrandConfig

	// DrainTimeout bounds how long sessions are given to receive their answers
	// when the node stops. Default 10 s.
	DrainTimeout time.Duration

	// SlowSync is how long a write to the log may take before /healthz and
	// /readyz say that the disk is slow. Default 1 s.
	SlowSync time.Duration

	// TraceShare is the share of messages that become spans for a collector, which the
	// variables of OpenTelemetry name (OTEL_EXPORTER_OTLP_ENDPOINT). 0, or no collector:
	// none do. If the variables cannot be used, the node logs a warning and exports nothing.
	TraceShare float64

	// Chat, Gateway and Cluster tune the layers. Deliverer, Runs, Media, Logger, Failed,
	// ArchiveLocalFree and what clients are told of limits belong to the node.
	Chat    chat.Options
	Gateway gateway.Options
	Cluster leader.Options

	// Media bounds the files that messages show, which are in Data too. Logger belongs to
	// the node.
	Media media.Options

	// Presence is for knowing who is online. With Addresses it is kept in that
	// Redis, for all gateways that share it; without, in memory. Gateway is
	// made of the machine's name and the data folder where it is empty. Changed and
	// Logger belong to the node.
	Presence presence.RedisOptions

	// Events tunes the event outbox, and Webhooks and Kafka receive its events.
	Events   EventsConfig
	Webhooks []Webhook
	Kafka    KafkaConfig

	// Notify says when members are notified, and Push through which providers.
	Notify NotifyConfig
	Push   PushConfig

	// Hook is asked before each send and edit.
	Hook HookConfig

	// LinkPreviews has the server fetch web pages for senders. It is off by default.
	LinkPreviews LinkPreviewConfig

	// Calls turns on voice and video calls. They are off by default.
	Calls CallsConfig

	// Audit records what API keys read and change.
	Audit rest.AuditOptions

	// Backup has the server make backups and ship its log, and Prepare restore it.
	Backup BackupConfig

	// Logger receives events a human should see. Default slog.Default().
	Logger *slog.Logger

	logo logo // of Brand

	liveKit *livekit.Client // of Calls; nil without calls

	words *wordlist.File // of Hook; the leaders of a node share it

	previewLink func(context.Context, string) (rest.LinkCard, error) // nil without LinkPreviews

	clockInjected bool                              // the caller has set Chat.Engine.Now
	readClock     func() (time.Time, time.Duration) // for tests; see clock.Options
	endWithin     time.Duration                     // for tests: the limit on shipping the end of the log
}

func (c Config) withDefaults() (Config, error) {
	switch {
	case c.Data == "":
		return c, errors.New("node: a data directory (--data) is required")
	case c.Dev && c.Keys+c.JWKSURL != "":
		return c, errors.New("node: --dev cannot be combined with --keys or --jwks-url")
	case !c.Dev && c.Keys+c.JWKSURL == "" && auth.CheckJWKSURL(c.Issuer) != nil:
		return c, errors.New("node: no keys to verify tokens with: set --keys or --jwks-url, an https:// --issuer for OpenID discovery, or --dev for development")
	case c.Dev && (c.Issuer+c.Audience+c.SubjectClaim != "" || len(c.Audiences) > 0):
		return c, errors.New("node: --dev cannot be combined with --issuer or --audience, nor with --subject-claim")
	case c.JWKSURL != "" && c.Issuer == "":
		return c, errors.New("node: --jwks-url requires --issuer, the iss claim of your identity provider's tokens")
	case !(c.TraceShare >= 0 && c.TraceShare <= 1):
		return c, fmt.Errorf("node: --trace-share (%v) must be between 0 and 1", c.TraceShare)
	case c.SlowSync < 0:
		return c, fmt.Errorf("node: --slow-sync (%v) must not be negative", c.SlowSync)
	}
	if err := cmp.Or(chat.CheckRules(c.Chat.Rules), (*unattended.Config)(&c.Backup).Check()); err != nil {
		return c, fmt.Errorf("node: %w", err)
	}
	if err := c.checkDev(); err != nil {
		return c, err
	}
	if err := errors.Join(c.prepareLinkPreviews(), c.prepareCalls()); err != nil {
		return c, err
	}
	var err error
	if c.logo, err = c.Brand.load(); err != nil {
		return c, fmt.Errorf("node: %w", err)
	}
	if err := errors.Join(c.checkOIDC(), c.prepareModerators()); err != nil {
		return c, fmt.Errorf("node: %w", err)
	}
	if c.NameClaim+c.PictureClaim != "" {
		c.Cluster.ProfileFromToken = c.profileClaims()
	}
	if c.JWKSURL != "" {
		if err := auth.CheckJWKSURL(c.JWKSURL); err != nil {
			return c, fmt.Errorf("node: %w", err)
		}
	}
	if c.Listen == "" {
		c.Listen = "127.0.0.1:8080"
	}
	if len(c.DevUsers) == 0 {
		c.DevUsers = []string{"ann", "bob", "cem", "dora"}
	}
	if c.DrainTimeout == 0 {
		c.DrainTimeout = 10 * time.Second
	}
	if c.Chat.Engine.CommitInterval == 0 {
		c.Chat.Engine.CommitInterval = DefaultCommitInterval
	}
	if c.SlowSync == 0 {
		c.SlowSync = slowSyncDefault
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	c.Gateway.Logger, c.Cluster.Logger, c.Chat.Engine.Logger, c.Media.Logger = c.Logger, c.Logger, c.Logger, c.Logger
	c.Cluster.BodyMax = c.Chat.BodyMax
	if c.Presence.Gateway == "" {
		if c.Presence.Gateway, err = gatewayName(c.Data); err != nil {
			return c, fmt.Errorf("node: derive the gateway name: %w", err)
		}
	}
	return c, nil
}

// gatewayName names the process that serves a data folder. The next one has the
// same, and takes over what the last one left in Redis if it was killed.
func gatewayName(data string) (string, error) {
	host, err := os.Hostname()
	if err != nil {
		return "", err
	}
	folder, err := filepath.Abs(data)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256([]byte(host + "\x00" + folder))
	return hex.EncodeToString(sum[:8]), nil
}

// verifier opens the keys of the node. The development key is nil but with Dev.
func (c *Config) verifier() (v *auth.Verifier, development *auth.Key, err error) {
	file := c.Keys
	if c.Dev {
		if development, file, err = auth.LoadOrCreateDevelopmentKey(c.Data); err != nil {
			return nil, nil, fmt.Errorf("node: development key: %w", err)
		}
	}
	o := c.authOptions()
	if m := c.systemClock(); m != nil {
		o.Now = m.Agreed
	}
	v, err = auth.Open(file, o)
	if err != nil {
		return nil, nil, fmt.Errorf("node: %w", err)
	}
	if (c.JWKSURL != "" || o.Discover) && c.Audience+c.OIDC.ClientID == "" && len(c.Audiences) == 0 {
		c.Logger.Warn("--audience is not set: tokens with an aud claim are refused, and tokens without one are accepted from every application of the issuer")
	}
	return v, development, nil
}

// Stats are those of every layer.
type Stats struct {
	Engine  engine.Stats
	Cluster leader.Stats
	Auth    auth.Stats
	REST    rest.Stats
	Media   media.Stats
	Spans   tracing.Stats // zero without a collector

	Backups  backup.Notes
	Schedule ScheduleStats
	Stores   StoreStats
	Clock    ClockStats

	Misconfigured int // the reasons with the code "misconfigured" in /readyz

	certificateFailing bool
	rulesVersion       int
	overload           overload

	TimestampsAhead time.Duration // of the clock; 0 unless a store needs RepairClock

	Presence presence.Stats
	Link     link.HubStats // zero but with Config.Gateways

	SocketStats // of this process
}

// SocketStats are those of a process that holds sockets.
type SocketStats struct {
	Gateway gateway.Stats
	Uplink  link.UplinkStats // of a gateway's process

	Front gateway.ListenerStats // of the public port
}

// Stats returns the counts so far.
func (n *Node) Stats() Stats {
	s := Stats{
		Engine: n.service.Engine().Stats(), Auth: n.verifier.Stats(), Stores: n.stores.stats(),
		Backups: backup.ReadNotes(vfs.Default, n.config.Data), Spans: n.sampler.stats(), SocketStats: n.ports.stats(),
	}
	s.Clock, s.TimestampsAhead = n.clock.stats(), n.timestampsAhead()
	s.Schedule = ScheduleStats(n.backups.Stats(&s.Backups))
	s.Misconfigured = len(n.breaches())
	s.certificateFailing = n.ports.certificateFailing()
	s.rulesVersion = rulesVersionOf(n.service)
	n.addStats(&s)
	return s
}

// verify is what all who take tokens ask about them. Clients are not told why one is refused: the log
// is, of one in a second at most.
func (l *shardLeader) verify(token string) (parley.TenantID, string, time.Time, error) {
	c, err := l.verifier.Verify(token)
	if err != nil {
		l.logRefusal(err)
	}
	return c.Tenant, c.Subject, c.Expires, err
}

func (l *shardLeader) logRefusal(err error) {
	now, last := time.Now().Unix(), l.tokenLogged.Load()
	if now != last && l.tokenLogged.CompareAndSwap(last, now) {
		l.config.Logger.Info("a token was refused", "err", err)
	}
}
