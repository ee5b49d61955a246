package rest

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
)

func TestListingsReadNoRowsOfOtherTenants(t *testing.T) {
	for name, memory := range map[string]int{"with the index": 0, "beyond its memory": 1000} {
		t.Run(name, func(t *testing.T) {
			s := start(t, Options{ListIndexMemory: memory})
			key, err := auth.CreateAPIKey(s.dir, "all", 0, auth.ScopeRead, auth.ScopeConversations, auth.AllTenants)
			s.check(err)
			for round := 1; round <= 3; round++ {
				for tenant := range parley.TenantID(10) {
					who, err := s.service.Enter(t.Context(), tenant, fmt.Sprint("user", round), [16]byte{})
					s.check(err)
					_, err = chat.Create(t.Context(), s.service, who, chat.Creation{Kind: parley.Group})
					s.check(err)
				}
				for _, tenant := range []string{"0", "7"} {
					var users UserList
					var conversations ConversationList
					before := s.api.byTenant.RowsRead()
					s.ask(key, "GET /admin/users", "", tenantHeader, tenant).into(&users)
					s.ask(key, "GET /admin/conversations", "", tenantHeader, tenant).into(&conversations)
					if len(users.Users) != round || len(conversations.Conversations) != round {
						t.Fatalf("round %d, tenant %s: %v, %v", round, tenant, users, conversations)
					}
					if read := s.api.byTenant.RowsRead() - before; memory == 0 && round > 1 && read != int64(2*round) {
						t.Errorf("round %d: the pages of tenant %s read %d rows, want its own %d", round, tenant, read, 2*round)
					}
				}
			}
		})
	}
}
