package link

// HubStats tells what a hub has done, and how its gateways are.
type HubStats struct {
	Links         uint64 // that gateways began
	PushesDropped uint64 // for PushBytesMax, one for each gateway
	HintsDropped  uint64 // for PushBytesMax, one for each gateway
	Cut           uint64 // links ended for ReplyBytesMax

	Gateways []GatewayStats
}

// GatewayStats is one gateway that has a link.
type GatewayStats struct {
	Name         string
	WaitingBytes int    // for it to read
	Stats        []byte // what UplinkOptions.Stats said last, nil before
}

// Stats returns the counts so far.
func (h *Hub) Stats() HubStats {
	s := HubStats{
		Links: h.links.Load(), PushesDropped: h.pushesDropped.Load(), HintsDropped: h.hintsDropped.Load(), Cut: h.cut.Load(),
	}
	for p := range h.all() {
		g := GatewayStats{Name: p.name, WaitingBytes: p.out.waiting()}
		if b := p.stats.Load(); b != nil {
			g.Stats = *b
		}
		s.Gateways = append(s.Gateways, g)
	}
	return s
}

// UplinkStats tells how a link has fared.
type UplinkStats struct {
	Links   uint64 // that were begun
	Refused uint64 // requests that clients were told to send again, for want of one

	// With UplinkOptions.Hold.
	Resent    uint64 // requests in flight when a link ended that were kept for the next one
	HeldBytes int64  // size of the unanswered requests
}

// Stats returns the counts so far.
func (l *Uplink) Stats() UplinkStats {
	s := UplinkStats{Links: l.links.Load(), Refused: l.refused.Load()}
	if l.holder != nil {
		s.Resent, s.HeldBytes = l.holder.resent.Load(), l.holder.bytes.Load()
	}
	return s
}
