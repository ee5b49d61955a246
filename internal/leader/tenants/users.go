package tenants

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Users is chat.Admin.Users without the profiles. Its only error is ErrOff.
func (x *Index) Users(tenant parley.TenantID, after parley.UserID, limit int) (page []chat.ListedUser, _ error) {
	if err := x.begin(tenant); err != nil {
		return nil, err
	}
	own := engine.Owned(x.engine)
	p, at := own.From, entry{tenant: tenant}
	if home := x.engine.Partition(parley.DefaultTenant, after); !after.IsZero() && home >= p {
		p, at.id = home, after
	}
	for p < own.To && len(page) < limit && !x.off.Load() {
		switch id, found, complete := x.users[p].above(at); {
		case !complete:
			x.buildUsers(p)
		case !found:
			p, at = p+1, entry{tenant: tenant}
		default:
			at.id = id
			page = x.appendUser(page, p, at)
		}
	}
	return page, x.check()
}

// appendUser removes the entry of a user who was erased.
func (x *Index) appendUser(page []chat.ListedUser, p parley.PartitionID, e entry) []chat.ListedUser {
	x.rowsRead.Add(1)
	x.engine.View(p, func(v *engine.View) {
		if slot := v.Find(rules.UserKey(e.id)); slot == nil {
			x.remove(&x.users[p], e)
		} else if u := slot.Row().(*rules.User); u.Tenant == e.tenant {
			page = append(page, chat.ListedUser{ID: e.id, Subject: u.Subject, Created: rules.TimeOf(u.Created), Suspended: u.Suspended})
		}
	})
	return page
}

func (x *Index) buildUsers(p parley.PartitionID) {
	var scanned []entry
	x.engine.View(p, func(v *engine.View) {
		v.Each(rules.TableUser, func(k engine.Key, slot *engine.Slot) {
			scanned = append(scanned, entry{slot.Row().(*rules.User).Tenant, k.A})
		})
	})
	x.rowsRead.Add(int64(len(scanned)))
	x.fill(&x.users[p], scanned)
}
