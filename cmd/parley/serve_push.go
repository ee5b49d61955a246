package main

import (
	"net/netip"
	"strings"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/node"
)

// pushFlags configure the push providers, in the server and in a notifier.
type pushFlags struct {
	config        node.PushConfig
	allow, accept []string
}

func (s *pushFlags) add(f *pflag.FlagSet) {
	c := &s.config
	f.StringVar(&c.Contact, "push-contact", "",
		"enable Web Push, with this email `address` or https URL for push services to reach you (default: Web Push only with --dev)")
	f.StringVar(&c.VAPIDKeyFile, "vapid-key-file", "", "`file` with the Web Push private key, in PEM or base64; "+
		"a new key invalidates all subscriptions (default: the server generates vapid.key in its data directory)")
	f.StringSliceVar(&s.allow, "push-allow", nil,
		"private `networks` (CIDR) that users' Web Push URLs may reach, also by plain HTTP (default: only public addresses, by HTTPS)")
	f.StringSliceVar(&s.accept, "push-accept", nil,
		"`providers` (apns, fcm) that devices can register with although only \"parley notifier\" has their credentials")
	f.StringVar(&c.APNs.KeyFile, "apns-key-file", "",
		"enable APNs, with the signing key in this .p8 `file`; requires --apns-team-id and --apns-topic")
	f.StringVar(&c.APNs.KeyID, "apns-key-id", "", "`ID` of the APNs signing key (default: from a file name such as AuthKey_ABC123DEFG.p8)")
	f.StringVar(&c.APNs.TeamID, "apns-team-id", "", "`ID` of your Apple developer team")
	f.StringVar(&c.APNs.Topic, "apns-topic", "",
		"bundle `ID` of your app for APNs, such as com.example.chat, or several separated by commas; a device that names none has the first")
	f.StringVar(&c.APNs.URL, "apns-url", "", "`URL` of the APNs production server (default: Apple's)")
	f.StringVar(&c.APNs.SandboxURL, "apns-sandbox-url", "",
		"`URL` of the APNs server for development builds (default: --apns-url if set, otherwise Apple's)")
	f.StringVar(&c.FCM.CredentialsFile, "fcm-credentials-file", "",
		"enable Firebase Cloud Messaging, with the service account key in this JSON `file`")
	f.StringVar(&c.FCM.Project, "fcm-project", "", "`ID` of the Firebase project (default: that of the service account)")
	f.StringVar(&c.FCM.URL, "fcm-url", "", "`URL` of the FCM server (default: Google's)")
}

// apply sets c.Push. node.OpenDispatcher checks the credentials.
func (s *pushFlags) apply(_ *pflag.FlagSet, c *node.Config) error {
	c.Push = s.config
	for _, text := range strings.Fields(strings.Join(s.allow, " ")) { // tolerates "a, b,"
		network, err := netip.ParsePrefix(text)
		if ip, notIP := netip.ParseAddr(text); notIP == nil {
			network, err = ip.Prefix(ip.BitLen())
		}
		if err != nil || network.Addr().Is4In6() {
			return usagef("--push-allow (%q) must be an IP address or a network such as 10.1.0.0/16", text)
		}
		c.Push.Allow = append(c.Push.Allow, network.Masked())
	}
	for _, name := range strings.Fields(strings.Join(s.accept, " ")) {
		switch strings.ToLower(name) {
		case "apns":
			c.Push.Accept = append(c.Push.Accept, parley.APNs, parley.APNsSandbox)
		case "fcm":
			c.Push.Accept = append(c.Push.Accept, parley.FCM, parley.FCMInstallation)
		default:
			return usagef("--push-accept (%q) must be apns or fcm; Web Push is enabled by --push-contact", name)
		}
	}
	if c.Dev && c.Push.Contact == "" {
		c.Push.Contact = node.DevPushContact
	}
	return nil
}
