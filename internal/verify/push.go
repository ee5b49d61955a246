package verify

import "fmt"

// pushAddress reads a push address, which is empty if its provider is 0.
func (f *fields) pushAddress() (address, topic string) {
	provider, options := f.num(1), f.num(1)
	f.short = f.short || options > 7
	address, p256dh, auth := f.longText(), f.text(), f.text()
	if options&4 != 0 {
		topic = f.text()
		f.require(topic != "" && len(topic) <= 255 && (provider == 2 || provider == 3))
	}
	f.short = f.short || provider > 5 || (provider == 0) != (address == "") || len(address) > 2048 || len(p256dh) > 128 || len(auth) > 128
	return address, topic
}

// pushAddresses reads the end of an account row and returns the number of addresses, and whether one has a topic.
// An address is a secret, so no error shows it.
func (f *fields) pushAddresses(devices int) (n int, topics bool, err error) {
	seen := make(map[string]bool)
	for least := 0; len(f.b) > 0 && !f.short; {
		device := int(f.num(1))
		f.num(8) // when it was registered
		switch address, topic := f.pushAddress(); {
		case f.short || address == "":
			return 0, false, fmt.Errorf("invalid push address for device %d", device)
		case device < least || device >= devices:
			return 0, false, fmt.Errorf("push address for device %d is out of order, or beyond the %d devices", device, devices)
		case seen[address]:
			return 0, false, fmt.Errorf("device %d has the push address of another device", device)
		default:
			seen[address], least, topics = true, device+1, topics || topic != ""
		}
	}
	return len(seen), topics, nil
}
