package push

import (
	"context"
	"crypto/ecdh"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/parleychat/parley"
)

// Options select and configure the providers.
type Options struct {
	Web  WebOptions
	APNs APNsOptions
	FCM  FCMOptions

	// Allow lists private networks that Web Push endpoints may be in, also with plain HTTP.
	Allow []netip.Prefix
	// Accept lists providers whose addresses pass Check without credentials, because another
	// process sends to them.
	Accept []parley.PushProvider

	Shared *Shared // may be nil
}

// sender is the client of one push service.
type sender interface {
	send(ctx context.Context, n *Notification) outcome
	close()
}

// outcome is the result of one attempt.
type outcome struct {
	result Result
	detail string        // for the log; never contains an address
	wait   time.Duration // with Retried: the delay that the provider asks for
	same   bool          // wait does not apply to a newer notification
	since  time.Time     // with Unregistered: when the address became invalid, if known
}

// secondsLeft is how long a provider should keep a notification for an offline device.
func secondsLeft(n *Notification) int {
	const longest = 28 * 24 * time.Hour // FCM's limit
	return int(min(max(time.Until(n.Expires).Round(time.Second), 0), longest) / time.Second)
}

// providers are the enabled push services.
type providers struct {
	senders map[parley.PushProvider]sender // nil for those in Options.Accept
	guard   guard
	topics  topics
	webKey  []byte
}

func openProviders(o Options) (providers, error) {
	p := providers{senders: make(map[parley.PushProvider]sender), guard: slices.Clone(o.Allow)}
	for _, accepted := range o.Accept {
		if accepted < parley.APNs || accepted > parley.FCMInstallation {
			return p, fmt.Errorf("--push-accept: %v is not APNs or FCM", accepted)
		}
		p.senders[accepted] = nil
	}
	if o.Web.Contact != "" {
		w, err := newWeb(o.Web, p.guard)
		if err != nil {
			return p, err
		}
		p.senders[parley.WebPush], p.webKey = w, w.public
	}
	if err := p.openAPNs(o); err != nil {
		return p, err
	}
	if o.FCM != (FCMOptions{}) {
		if o.FCM.CredentialsFile == "" {
			return p, errors.New("--fcm-project and --fcm-url require --fcm-credentials-file")
		}
		f, err := newFCM(o.FCM)
		if err != nil {
			return p, err
		}
		p.senders[parley.FCM], p.senders[parley.FCMInstallation] = f, f
	}
	return p, nil
}

func (p *providers) openAPNs(o Options) (err error) {
	onlyTopics := o.APNs == APNsOptions{Topic: o.APNs.Topic} && slices.Contains(o.Accept, parley.APNs)
	switch {
	case o.APNs == APNsOptions{}:
		return nil
	case o.APNs.KeyFile == "" && !onlyTopics:
		return errors.New("the other --apns flags require --apns-key-file")
	}
	p.topics, err = parseTopics(o.APNs.Topic)
	if err != nil || onlyTopics {
		return err
	}
	a, err := newAPNs(o.APNs, p.topics[0])
	if err != nil {
		return err
	}
	p.senders[parley.APNs], p.senders[parley.APNsSandbox] = a, a
	return nil
}

// route checks the form of an address, and returns its pool and the host that it leads to.
func (p *providers) route(a *parley.PushAddress) (pool, string, error) {
	if a.Address == "" || len(a.Address) > parley.PushAddressMax {
		return 0, "", fmt.Errorf("a push address must have 1 to %d bytes", parley.PushAddressMax)
	}
	if err := p.topics.check(a); err != nil { // also before each notification, because the list may have changed
		return 0, "", err
	}
	switch a.Provider {
	case parley.WebPush:
		u, err := p.guard.endpoint(a.Address)
		if err != nil {
			return 0, "", err
		}
		if isBrowserService(u) {
			return poolBrowsers, u.Host, nil
		}
		return poolOther, u.Host, nil
	case parley.APNs, parley.APNsSandbox:
		// Apple does not promise a length. It is 32 bytes on devices and 80 in the simulator.
		if _, err := hex.DecodeString(a.Address); err != nil {
			return 0, "", errors.New("an APNs device token must be in hexadecimal, two digits per byte, without spaces or brackets")
		}
		return poolAPNs, a.Provider.String(), nil
	default:
		if !printable(a.Address) {
			return 0, "", errors.New("an FCM token or installation ID must be ASCII without spaces")
		}
		return poolFCM, "fcm", nil
	}
}

func checkKeys(a *parley.PushAddress) error {
	switch {
	case a.Provider != parley.WebPush && len(a.P256DH)+len(a.Auth) > 0:
		return errors.New("only a Web Push address has the keys p256dh and auth")
	case a.Provider != parley.WebPush:
		return nil
	case len(a.P256DH) != 65:
		return fmt.Errorf("the p256dh key of a Web Push subscription must have 65 bytes, not %d", len(a.P256DH))
	case len(a.Auth) != 16:
		return fmt.Errorf("the auth secret of a Web Push subscription must have 16 bytes, not %d", len(a.Auth))
	}
	if _, err := ecdh.P256().NewPublicKey(a.P256DH); err != nil {
		return errors.New("the p256dh key of a Web Push subscription is not a point on the curve P-256")
	}
	return nil
}

// Offers reports whether devices may register addresses of a provider.
func (d *Dispatcher) Offers(p parley.PushProvider) bool {
	if d == nil {
		return false
	}
	_, ok := d.senders[p]
	return ok
}

// WebKey returns the VAPID public key that browsers subscribe with, or nil without Web Push.
func (d *Dispatcher) WebKey() []byte {
	if d == nil {
		return nil
	}
	return slices.Clone(d.webKey)
}

// Check validates an address that a device registers. It returns parley.Unsupported if the
// provider is not enabled, and parley.BadRequest with the cause if the address is unusable.
// It does not use the network.
func (d *Dispatcher) Check(a parley.PushAddress) error {
	if !d.Offers(a.Provider) {
		return fmt.Errorf("%w: the push provider %v is not enabled on this server", parley.Unsupported, a.Provider)
	}
	_, _, err := d.route(&a)
	if err == nil {
		err = checkKeys(&a)
	}
	if err == nil && a.DataOnly && a.Provider != parley.FCM && a.Provider != parley.FCMInstallation {
		err = errors.New("only an FCM address can be data-only")
	}
	if err != nil {
		return fmt.Errorf("%w: %w", parley.BadRequest, err)
	}
	return nil
}
