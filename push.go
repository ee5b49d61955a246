package parley

import "fmt"

// PushProvider is a push service and the kind of address that it takes. The numbers are
// stored and sent; they never change.
type PushProvider uint8

// The push providers.
const (
	WebPush         PushProvider = 1 // the address is a subscription's endpoint URL
	APNs            PushProvider = 2 // the address is a device token in hexadecimal
	APNsSandbox     PushProvider = 3 // APNs, for development builds
	FCM             PushProvider = 4 // the address is a registration token
	FCMInstallation PushProvider = 5 // FCM, with a Firebase installation ID as the address
)

var pushProviderNames = [...]string{
	WebPush:         "web",
	APNs:            "apns",
	APNsSandbox:     "apns_sandbox",
	FCM:             "fcm",
	FCMInstallation: "fcm_installation",
}

// String returns the provider's name in the REST API.
func (p PushProvider) String() string {
	if p == 0 || int(p) >= len(pushProviderNames) {
		return fmt.Sprintf("provider(%d)", uint8(p))
	}
	return pushProviderNames[p]
}

// PushAddressMax is the size limit of PushAddress.Address in bytes.
const PushAddressMax = 2048

// PushAddress says where a device receives notifications. The zero value is no address.
type PushAddress struct {
	Provider PushProvider
	Address  string

	// P256DH and Auth are the keys of a Web Push subscription: 65 and 16 bytes.
	P256DH, Auth []byte

	// HidePreview keeps message text out of this device's notifications.
	HidePreview bool

	// DataOnly is for FCM. Android then passes each message to the app, which must show it. FCM
	// neither collapses nor throttles such messages as it does those that Android shows itself.
	DataOnly bool

	// Topic is for APNs: the bundle ID of the device's app, which the server must list in --apns-topic. Default: the first one there.
	Topic string
}
