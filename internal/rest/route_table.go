package rest

import (
	"context"
	"net/http"
	"sync"

	"github.com/danielgtaylor/huma/v2"
)

// routeTable is the routes with their schemas. They take several MiB, so all APIs of a process share
// one table. Its handlers find their API in the request's context.
type routeTable struct {
	mux     *http.ServeMux
	routing *http.ServeMux // replaces mux while there are other shards
	huma    huma.API
	spec    []byte
}

var sharedRoutes = sync.OnceValue(func() *routeTable { return newAPI().routeTable })

// Pattern returns the method and path template of a request's operation, such as "GET /v1/conversations/{conversation}",
// or "" if it has none.
func (r *Routes) Pattern(q *http.Request) string {
	_, pattern := r.table.mux.Handler(q)
	return pattern
}

// servingKey has the *API that serves a request.
type servingKey struct{}

func apiOf(ctx context.Context) *API { return ctx.Value(servingKey{}).(*API) }

// bind returns a request that the shared routes pass to this API's handlers.
func (a *API) bind(r *http.Request) *http.Request {
	a.prepare.Do(func() {
		a.routeTable, a.operations = sharedRoutes(), map[string]operationFunc{}
		a.registerAll()
	})
	return r.WithContext(context.WithValue(r.Context(), servingKey{}, a))
}

// registerAll fills a.operations, or the route table if that is nil.
func (a *API) registerAll() {
	a.registerConversations()
	a.registerMembers()
	a.registerMessages()
	a.registerPeople()
	a.registerOperators()
	a.registerReports()
	a.registerAudit()
	a.registerAdminProfiles()
	a.registerModeratorSignIn()
	a.registerOverview()
	a.registerUsage()
	a.registerSearch()
	a.registerMedia()
	a.registerControls()
	a.registerHolds()
	a.registerRooms()
	a.registerAdminSending()
	a.registerLinkPreviews()
	a.registerPins()
	a.registerPolls()
	a.registerCalls()
	a.registerThreads()
	replyRoutes{a}.register()
	pushRoutes{a}.register()
	feedRoutes{a}.register()
	consumerRoutes{a}.register()
}
