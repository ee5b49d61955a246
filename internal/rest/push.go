package rest

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// pushRoutes lets users register the push addresses of their devices.
type pushRoutes struct{ api *API }

func (p pushRoutes) register() {
	const address = "/devices/{device}/push"
	forUsers(p.api, anyShard.get("/push", "get-push-settings", "Get the push providers that the server offers"), p.settings)
	set := toCaller.put(address, "set-push-address", "Set where a device receives notifications")
	set.Description = "Takes `provider` and `address`, or a browser's `PushSubscription.toJSON()`. " +
		"A device that has never connected is created. " +
		"Revoking the device also revokes the token of this request. Fails with `unsupported` if the server does not offer the provider."
	forUsers(p.api, set, p.set)
	forUsers(p.api, toCaller.delete(address, "remove-push-address", "Stop sending notifications to a device"), p.remove)
}

func providerName(p parley.PushProvider) string {
	if p == 0 {
		return ""
	}
	return p.String()
}

type pushSettings struct {
	Providers []string `json:"providers" nullable:"false" enum:"web,apns,apns_sandbox,fcm,fcm_installation" doc:"The providers whose addresses the server accepts."`
	WebKey    string   `json:"web_key,omitempty" doc:"The VAPID public key in base64url. Pass it to PushManager.subscribe as applicationServerKey."`
}

func (p pushRoutes) settings(context.Context, parley.Identity, *struct{}) (*content[pushSettings], error) {
	out := pushSettings{Providers: []string{}}
	if r := p.api.opts.Push; r != nil {
		out.WebKey = base64.RawURLEncoding.EncodeToString(r.WebKey())
		for provider := parley.WebPush; provider <= parley.FCMInstallation; provider++ {
			if r.Offers(provider) {
				out.Providers = append(out.Providers, provider.String())
			}
		}
	}
	return answer(out, nil)
}

type pushAddress struct {
	Provider       string      `json:"provider,omitempty" enum:"web,apns,apns_sandbox,fcm,fcm_installation" doc:"Required with address."`
	Address        string      `json:"address,omitempty" maxLength:"2048" doc:"A Web Push endpoint, an APNs device token in hexadecimal, or an FCM registration token or installation ID."`
	Endpoint       string      `json:"endpoint,omitempty" maxLength:"2048" doc:"A Web Push endpoint, instead of provider and address."`
	Keys           webPushKeys `json:"keys,omitzero" required:"false"`
	ExpirationTime *float64    `json:"expirationTime,omitempty" nullable:"true" doc:"Ignored. Browsers include it in a subscription."`
	HidePreview    bool        `json:"hide_preview,omitempty" doc:"Keeps message text out of this device's notifications."`
	DataOnly       bool        `json:"data_only,omitempty" doc:"FCM only: sends data messages, which the Android app must show itself."`
	Topic          string      `json:"topic,omitempty" maxLength:"255" doc:"APNs only: the app's bundle ID, which --apns-topic must list. Default: the first one there."`
}

type webPushKeys struct {
	P256DH string `json:"p256dh" maxLength:"128" doc:"The subscription's public key: 65 bytes in base64url."`
	Auth   string `json:"auth" maxLength:"128" doc:"The subscription's secret: 16 bytes in base64url."`
}

func (in *pushAddress) parse() (a parley.PushAddress, err error) {
	a.Address, a.HidePreview, a.DataOnly, a.Topic = in.Address, in.HidePreview, in.DataOnly, in.Topic
	for provider := parley.WebPush; provider <= parley.FCMInstallation; provider++ {
		if provider.String() == in.Provider {
			a.Provider = provider
		}
	}
	switch {
	case in.Endpoint != "" && in.Address == "" && (a.Provider == 0 || a.Provider == parley.WebPush):
		a.Provider, a.Address = parley.WebPush, in.Endpoint
	case in.Endpoint != "" || in.Address == "" || a.Provider == 0:
		return a, fmt.Errorf("%w: set either provider and address, or the endpoint of a Web Push subscription", parley.BadRequest)
	}
	a.P256DH, err = decodePushKey("p256dh", in.Keys.P256DH)
	if err == nil {
		a.Auth, err = decodePushKey("auth", in.Keys.Auth)
	}
	return a, err
}

// urlAlphabet turns standard or padded base64, which some libraries produce, into what browsers do.
var urlAlphabet = strings.NewReplacer("+", "-", "/", "_", "=", "")

func decodePushKey(name, text string) ([]byte, error) {
	key, err := base64.RawURLEncoding.DecodeString(urlAlphabet.Replace(text))
	if err != nil {
		return nil, fmt.Errorf("%w: keys.%s is not base64url", parley.BadRequest, name)
	}
	return key, nil
}

type pushInput struct {
	OfDevice
	Body pushAddress
}

func (p pushRoutes) set(ctx context.Context, who parley.Identity, in *pushInput) (*nothing, error) {
	address, err := in.Body.parse()
	if err != nil {
		return nil, err
	}
	return done(p.store(ctx, who, in.Device, address))
}

func (p pushRoutes) remove(ctx context.Context, who parley.Identity, in *OfDevice) (*nothing, error) {
	return done(p.store(ctx, who, in.Device, parley.PushAddress{}))
}

func (p pushRoutes) store(ctx context.Context, who parley.Identity, id string, address parley.PushAddress) (err error) {
	device := ctx.Value(tokenKey{}).(chat.Device)
	if device.TokenExpires.IsZero() { // the token never expires
		device.TokenExpires = time.Now().AddDate(100, 0, 0)
	}
	device.ID, err = deviceOf(id)
	switch {
	case err != nil:
		return err
	case p.api.opts.Push != nil:
		return p.api.opts.Push.Set(ctx, who, device, address)
	case address.Provider != 0:
		return fmt.Errorf("%w: this server sends no push notifications", parley.Unsupported)
	}
	return nil
}

// addAddresses completes a user's devices for an export. It leaves out the keys, which are credentials.
func (p pushRoutes) addAddresses(u parley.UserID, devices []Device) {
	if p.api.opts.Push == nil {
		return
	}
	for _, t := range p.api.opts.Push.Of(u) {
		for i := range devices {
			if devices[i].ID == t.Device.String() {
				devices[i].PushAddress = t.Address
			}
		}
	}
}
