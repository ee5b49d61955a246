package bus

// Connected reports whether a NATS server has accepted this process, and still answers its pings.
func (b *Bus) Connected() bool { return b.nats.IsConnected() }
