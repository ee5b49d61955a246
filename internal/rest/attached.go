package rest

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/attached"
)

// Attached is the decoded body of a message with files.
type Attached struct {
	Caption string         `json:"caption,omitempty" doc:"The caption of a message with files, decoded from data."`
	Files   []AttachedFile `json:"files,omitempty" doc:"The files as the sender describes them in data, in the order of the message's media."`
}

// AttachedFile is what the sender says about an attachment. The server does not compare it with the file.
type AttachedFile struct {
	Kind     string  `json:"kind" enum:"image,video,audio,document"`
	Name     string  `json:"name,omitempty" doc:"File name, without a path or control characters."`
	Type     string  `json:"type,omitempty" doc:"Content type."`
	Size     int64   `json:"size,omitempty" doc:"Size in bytes."`
	Width    int64   `json:"width,omitempty" doc:"Width in pixels."`
	Height   int64   `json:"height,omitempty" doc:"Height in pixels."`
	Duration float64 `json:"duration,omitempty" doc:"Length in seconds."`
}

func attachedOf(kind parley.Kind, body []byte) Attached {
	caption, files := attached.Read(kind, body)
	out := Attached{Caption: caption}
	for _, f := range files {
		out.Files = append(out.Files, AttachedFile(f))
	}
	return out
}
