package rest

import (
	"context"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

func (a *API) registerPolls() {
	const poll = "/conversations/{conversation}/messages/{seq}"
	forUsers(a, toConversation.put(poll+"/vote", "vote", "Cast, replace or retract a vote in a poll"), a.vote)
	asMember(a, toConversation.put("/admin"+poll+"/votes/{user}", "vote-as", "Cast, replace or retract a member's vote in a poll"),
		func(ctx context.Context, who parley.Identity, in *voteAsInput) (*nothing, error) {
			return a.vote(ctx, who, &voteInput{in.OfMessage, in.Body})
		})
	forBoth(a, toConversation.post(poll+"/close-poll", "close-poll", "Close a poll permanently"), auth.ScopeMessages, a.closePoll)
	voters := toConversation.get(poll+"/voters", "list-voters", "List the users who chose an option of a poll")
	voters.Description = "Nobody can list those of an anonymous, a channel's or an encrypted poll."
	forBoth(a, voters, auth.ScopeRead, a.voters)
}

// PollResult is the state of a poll. Its question and options are in the message's card.
type PollResult struct {
	Voters  int          `json:"voters" doc:"Number of users who have voted."`
	Closed  bool         `json:"closed,omitempty" doc:"Somebody has closed the poll. It also ends at the card's closes, which does not set this."`
	Options []PollOption `json:"options,omitempty" doc:"In the order of the card's options. Absent without votes, and if they are encrypted."`
}

// PollOption is the result for one option.
type PollOption struct {
	Count int      `json:"count"`
	Mine  bool     `json:"mine,omitempty"`
	Users []string `json:"users,omitempty" doc:"The first 20 voters. Absent in an anonymous poll and in a channel."`
}

func (a *API) pollResult(m *parley.Amended) *PollResult {
	votes, closed := annotationOf(m, parley.AnnotationVote), annotationOf(m, parley.AnnotationPollClosed) != nil
	if votes == nil && !closed {
		return nil
	}
	out := &PollResult{Closed: closed}
	if votes != nil {
		out.Voters = votes.Count
		for option, tally := range votes.Tallies {
			mine := option/8 < len(votes.Value) && votes.Value[option/8]&(1<<(option%8)) != 0
			out.Options = append(out.Options, PollOption{tally.Count, mine, a.subjects(tally.Users)})
		}
	}
	return out
}

// hideOwnVote is for the routes on which the backend reads as a user. It must not learn an anonymous vote there.
func (m *Message) hideOwnVote(c parley.ConversationID) {
	if m.Poll == nil {
		return
	}
	named := slices.ContainsFunc(m.Poll.Options, func(o PollOption) bool { return len(o.Users) > 0 })
	if c.IsDirect() && !named { // the totals of a user who blocks the peer can be their own vote alone
		m.Poll.Voters, m.Poll.Options = 0, nil
		if !m.Poll.Closed {
			m.Poll = nil
		}
		return
	}
	for i := range m.Poll.Options {
		m.Poll.Options[i].Mine = false
	}
}

// namesVoters reports whether a message is known to be a poll that is not anonymous.
func (a *API) namesVoters(ctx context.Context, tenant parley.TenantID, poll *OfMessage) bool {
	_, _, err := a.service.Voters(ctx, a.admin(tenant).Identity(), poll.id(), parley.Seq(poll.Seq), 0, parley.UserID{}, 1)
	return err == nil
}

type voteBody = struct {
	Options []int `json:"options" maxItems:"12" doc:"The chosen options, counted from 0. They replace the earlier vote, and an empty list retracts it."`
}

type voteInput struct {
	OfMessage
	Body voteBody
}

type voteAsInput struct {
	OfMessage
	OfUser
	Body voteBody
}

func (a *API) vote(ctx context.Context, who parley.Identity, in *voteInput) (*nothing, error) {
	return done(a.service.Vote(ctx, who, in.id(), parley.Seq(in.Seq), in.Body.Options))
}

func (a *API) closePoll(ctx context.Context, who parley.Identity, in *OfMessage) (*nothing, error) {
	return done(a.service.ClosePoll(ctx, who, in.id(), parley.Seq(in.Seq)))
}

type votersInput struct {
	OfMessage
	Option int    `query:"option" required:"true" minimum:"0" maximum:"11" doc:"The option, counted from 0."`
	Cursor string `query:"cursor" doc:"Pagination cursor from the previous page. Omit it for the first page."`
	Limit  int    `query:"limit" minimum:"1" maximum:"200" default:"100"`
}

// Voters are a page of the users who chose an option.
type Voters struct {
	Users  []string `json:"users" nullable:"false" doc:"An erased user has an empty name."`
	Cursor string   `json:"cursor,omitempty" doc:"Continues the list. Absent on the last page."`
}

func (a *API) voters(ctx context.Context, who parley.Identity, in *votersInput) (*content[Voters], error) {
	var after parley.UserID
	cursor, err := cursorOf(in.Cursor)
	if err != nil || (len(cursor) != 0 && len(cursor) != len(after)) {
		return nil, errListCursor
	}
	copy(after[:], cursor)
	users, more, err := a.service.Voters(ctx, who, in.id(), parley.Seq(in.Seq), in.Option, after, in.Limit)
	out := Voters{Users: append([]string{}, a.subjects(users)...)}
	if more {
		out.Cursor = cursorText(users[len(users)-1][:])
	}
	return answer(out, err)
}
