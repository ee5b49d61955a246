package attached

import (
	"encoding/json"
	"strings"

	"github.com/parleychat/parley"
)

// nameKept is how many bytes of a file's name or type Shorten keeps.
const nameKept = 100

// Shorten returns a body of at most limit bytes. Cutting JSON would make all of it unreadable, so a longer
// body with files is written again with only its files and the start of its caption.
func Shorten(kind parley.Kind, body []byte, limit int) []byte {
	if len(body) <= limit {
		return body
	}
	start := func(s string, n int) string { return strings.ToValidUTF8(s[:min(len(s), n)], "") }
	caption, files := Read(kind, body)
	for i := range files {
		files[i].Name, files[i].Type = start(files[i].Name, nameKept), start(files[i].Type, nameKept)
	}
	for n := limit; n > 0 && (caption != "" || files != nil); n = n * 7 / 8 {
		short, err := json.Marshal(map[string]any{"caption": start(caption, n), "files": files})
		if err == nil && len(short) <= limit {
			return short
		}
	}
	return body[:limit]
}
