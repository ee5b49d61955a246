package rest

import (
	"context"
	"fmt"

	"github.com/parleychat/parley"
)

type forwardFileInput struct {
	OfConversation
	Body struct {
		Source conversationRef `json:"source" doc:"The conversation that has the file."`
		Media  string          `json:"media" format:"uuid" doc:"The file's ID there."`
	}
}

type forwardedFile struct {
	Media string `json:"media" format:"uuid" doc:"ID of the copy, for a message in this conversation."`
}

func (a *API) registerForwardFile() {
	op := toConversation.post("/conversations/{conversation}/media/forward", "forward-media", "Copy an attachment from another conversation")
	op.Description = "The user must be able to download the file. The copy counts as their upload, and is kept once a message refers to it."
	forUsers(a, op, a.forwardFile)
}

func (a *API) forwardFile(ctx context.Context, who parley.Identity, in *forwardFileInput) (*content[forwardedFile], error) {
	source, err := a.conversationAt(ctx, who, string(in.Body.Source))
	if err != nil {
		return nil, err
	}
	id, err := parley.ParseMediaID(in.Body.Media)
	if err != nil {
		return nil, fmt.Errorf("%w: invalid attachment ID", parley.BadRequest)
	}
	t, err := a.sessions.ForwardFile(ctx, who, in.id(), source, id)
	return answer(forwardedFile{t.Media.String()}, err)
}
