package media

import "github.com/parleychat/parley"

// backendTicketsMax limits the remembered tickets. Only those of unfinished uploads accumulate.
const backendTicketsMax = 1 << 14

// backendUploads makes a tenant's backend one caller for the limit on concurrent uploads, although it uploads in the names of
// many users. A ticket does not say who asked for it, so that is remembered. One that is forgotten counts as its user's.
// Folder.mu guards it.
type backendUploads struct {
	tickets map[parley.MediaID]bool
	running map[parley.MediaID]parley.TenantID
}

func (b *backendUploads) granted(id parley.MediaID) {
	if b.tickets == nil || len(b.tickets) >= backendTicketsMax {
		b.tickets = make(map[parley.MediaID]bool)
	}
	b.tickets[id] = true
}

// beside counts the running uploads of the backend that has asked for a ticket. It is 0 for a user's ticket.
func (b *backendUploads) beside(g *grant) (n int) {
	if !b.tickets[g.media] {
		return 0
	}
	for _, tenant := range b.running {
		if tenant == g.file.Tenant {
			n++
		}
	}
	return n
}

func (b *backendUploads) begin(g *grant) {
	if !b.tickets[g.media] {
		return
	}
	if b.running == nil {
		b.running = make(map[parley.MediaID]parley.TenantID)
	}
	b.running[g.media] = g.file.Tenant
}

func (b *backendUploads) stored(id parley.MediaID) { delete(b.tickets, id) }

func (b *backendUploads) end(g *grant) { delete(b.running, g.media) }
