package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
)

// DevPushContact is the Web Push contact in development mode.
const DevPushContact = "mailto:dev@example.com"

// PushConfig configures the push providers. docs/operate/push-providers.md describes each.
type PushConfig struct {
	// Contact enables Web Push. It is an email address or https URL at which push services
	// can reach the operator. With Config.Dev the default is DevPushContact.
	Contact string
	// VAPIDKeyFile holds the Web Push private key. By default one is generated in the data
	// directory. A new key invalidates every subscription.
	VAPIDKeyFile string
	// Allow lists private networks that Web Push endpoints may be in, also with plain HTTP.
	Allow []netip.Prefix

	APNs APNsConfig
	FCM  FCMConfig

	// Accept lists APNs and FCM providers whose addresses devices may register although this
	// process has no credentials for them, because notifier processes do the sending.
	Accept []parley.PushProvider
}

// APNsConfig configures the Apple Push Notification service. The zero value disables it.
type APNsConfig struct {
	KeyFile string // the .p8 file of a token signing key
	KeyID   string // default: from a file name such as AuthKey_ABC123DEFG.p8
	TeamID  string
	Topic   string // the app's bundle ID, or several separated by commas; a device that names none has the first

	// URL and SandboxURL replace Apple's servers. If only URL is set, it serves both.
	URL, SandboxURL string
}

// FCMConfig configures Firebase Cloud Messaging. The zero value disables it.
type FCMConfig struct {
	CredentialsFile string // a service account key in JSON
	Project         string // default: the service account's project
	URL             string // replaces Google's server
}

// OpenDispatcher starts the providers that c enables, and returns nil if there are none. Data
// is the data directory, which holds the generated VAPID key, or empty in a process without
// one. The dispatcher calls invalid for addresses that a provider no longer knows.
func OpenDispatcher(
	c PushConfig, data string, invalid func(context.Context, push.Invalid) error, logger *slog.Logger,
) (*push.Dispatcher, error) {
	return c.open(data, nil, invalid, logger)
}

func (c PushConfig) open(
	data string, shared *push.Shared, invalid func(context.Context, push.Invalid) error, logger *slog.Logger,
) (*push.Dispatcher, error) {
	switch {
	case c.Contact == "" && c.VAPIDKeyFile != "":
		return nil, errors.New("push: --vapid-key-file requires --push-contact")
	case c.Contact == "" || c.VAPIDKeyFile != "":
	case data == "":
		return nil, fmt.Errorf("push: --push-contact requires --vapid-key-file here: use the server's key, by default %s in its data directory",
			push.VAPIDKeyFile)
	default:
		var err error
		c.VAPIDKeyFile, err = push.EnsureVAPIDKey(data)
		if err != nil {
			return nil, fmt.Errorf("push: create the VAPID key: %w", err)
		}
	}
	d, err := push.Open(push.Options{
		Web:  push.WebOptions{Contact: c.Contact, KeyFile: c.VAPIDKeyFile},
		APNs: push.APNsOptions(c.APNs), FCM: push.FCMOptions(c.FCM), Allow: c.Allow, Accept: c.Accept, Shared: shared,
	}, invalid, logger)
	if err != nil {
		return nil, fmt.Errorf("push: %w", err)
	}
	return d, nil
}
