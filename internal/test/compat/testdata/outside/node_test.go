package outside

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/node"
)

// This file imports no package but node, so it shows that a program need not name the types of Config's fields.
// Nothing runs this configuration, whose fields exclude each other.
func TestEveryFieldOfConfigCanBeSet(t *testing.T) {
	c := node.Config{
		Data: "data", Listen: "127.0.0.1:0", Gateways: true, AdminListen: "127.0.0.1:0", Memory: 1 << 30, ListIndexMemory: 1 << 20, KeyRate: 100,
		Dev: true, DevOnProductionData: true, Console: true, DevUsers: []string{"ann"}, Login: "/login",
		Keys: "keys.pem", JWKSURL: "jwks", Issuer: "issuer", Audience: "chat", Audiences: []string{"app"},
		SubjectClaim: "oid", RequireTenant: true, NameClaim: "name", PictureClaim: "picture",
		DrainTimeout: time.Second, SlowSync: time.Second, TraceShare: 0.5, Logger: slog.Default(),

		OIDC:         node.OIDCConfig{ClientID: "messenger"},
		Moderators:   node.ModeratorConfig{Scopes: map[string][]node.Scope{"staff": {"read"}}},
		Brand:        node.BrandConfig{Name: "Shop"},
		Events:       node.EventsConfig{Feed: true},
		Webhooks:     []node.Webhook{{Name: "shop"}},
		Kafka:        node.KafkaConfig{Topic: "chat"},
		Notify:       node.NotifyConfig{After: time.Second},
		Push:         node.PushConfig{APNs: node.APNsConfig{Topic: "app"}, FCM: node.FCMConfig{Project: "app"}},
		Hook:         node.HookConfig{FailOpen: true},
		LinkPreviews: node.LinkPreviewConfig{Enabled: true},
		Calls:        node.CallsConfig{KeyFile: "livekit.key"},
		Backup:       node.BackupConfig{Location: "backups"},
	}
	c.Front.HeaderTimeout = time.Second
	c.Chat.GroupMax, c.Chat.Encrypt, c.Chat.Engine.Partitions = 100, 1, 4
	c.Gateway.Compression = true
	c.Cluster.Workers = 4
	c.Media.SizeMax = 1 << 20
	c.Presence.Prefix, c.Presence.Logger = "chat", slog.Default()
	c.Audit.Enabled = true
	c.Backup.Keep.Daily = 7
	for field, value := range reflect.ValueOf(c).Fields() {
		if field.IsExported() && value.IsZero() {
			t.Errorf("set Config.%s in this test, because the next release promises it", field.Name)
		}
	}
}

func TestEmbeddedNodeCallsItsWebhook(t *testing.T) {
	called := make(chan struct{})
	report := sync.OnceFunc(func() { close(called) })
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { report() }))
	defer receiver.Close()
	c := node.Config{
		Data: t.TempDir(), Listen: "127.0.0.1:0", Dev: true, Logger: slog.New(slog.NewTextHandler(t.Output(), nil)),
		Webhooks: []node.Webhook{{URL: receiver.URL, Secret: "whsec_ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4"}},
	}
	c.Chat.Engine, c.Media.ReserveBytes = smallEngine(), 1<<20
	check(c.Check())
	check(c.Prepare(t.Context()))
	n := must(node.Open(c))
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- n.Run(ctx) }()

	ann := account{strings.TrimPrefix(n.URL(), "http://"), "ann"}.connect(t)
	must(ann.CreateGroup(ctx, "Order 17"))
	<-called
	check(ann.Close())
	stop()
	check(<-ended)
	check(n.Close())
}
