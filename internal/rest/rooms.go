package rest

import (
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

func (a *API) registerRooms() {
	const bans = "/conversations/{conversation}/bans"
	forUsers(a, toCaller.post("/rooms/join", "join-room", "Follow a public channel by its external ID"), a.joinRoom)
	forUsers(a, toConversation.get(bans, "list-room-bans", "List the bans of a room or a public channel, as its staff"), a.listBans)
	ban := toConversation.put(bans+"/{user}", "ban-from-room", "Ban a user from a room or a public channel, as its staff")
	ban.Description = "Needs the permission `remove_members` and a higher role than the user. Only the backend can change its own bans."
	forUsers(a, ban, a.banAsStaff)
	forUsers(a, toConversation.delete(bans+"/{user}", "unban-from-room", "Lift a ban that staff have set"), a.unban)
}

type joinRoomInput struct {
	Body struct {
		ExternalID string `json:"external_id" minLength:"1" maxLength:"128" doc:"The ID that the application's backend gave the channel." example:"match-17"`
	}
}

func (a *API) joinRoom(ctx context.Context, who parley.Identity, in *joinRoomInput) (*content[Conversation], error) {
	c, err := a.service.JoinRoom(ctx, who, in.Body.ExternalID)
	if err != nil {
		return nil, err
	}
	return a.showOne(ctx, who, c)
}

func (a *API) banAsStaff(ctx context.Context, by parley.Identity, in *banInput) (*nothing, error) {
	who, err := a.known(by.Tenant, in.User)
	if err == nil && in.Body != nil && in.Body.DeleteMessages {
		err = a.service.RefuseIfHeld(ctx, by, in.id())
	}
	if err != nil {
		return nil, err
	}
	return done(a.banUser(ctx, by, who.User, in))
}

// pageMessage is message for one of a page. In a room, it adds the sender's profile.
func (a *API) pageMessage(page *chat.Page, m *parley.Message) Message {
	out := a.message(m)
	if page.Room && !m.From.IsZero() && !slices.Contains(page.Banned, m.From) {
		_, p := a.service.Person(m.From)
		out.FromName, out.FromPicture, out.FromStaff = p.Name, p.Picture, slices.Contains(page.Staff, m.From)
	}
	return out
}
