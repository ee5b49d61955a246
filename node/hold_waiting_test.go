package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestBackendFindsAUserWhoseErasureWaits(t *testing.T) {
	t.Parallel()
	for _, shards := range []int{0, 2} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) {
			_, s := erasureScene(t, shards)
			s.do(setsHold, erasesBob)
			for _, c := range []struct {
				path, text string
				count      int
			}{
				{"/users", `"erasing":true`, 1},
				{"/users/{bob}", `"erasing":true`, 1},
				{"/users/{ann}", `"erasing"`, 0},
				{"/search/messages?q=evidence&sender={bob}", `"match"`, 1},
			} {
				if status, answer := s.play("backend GET /admin" + c.path); status != http.StatusOK || strings.Count(answer, c.text) != c.count {
					t.Errorf("%s gives %d %s, want %d of %s", c.path, status, answer, c.count, c.text)
				}
			}
			if status, answer := s.play("ann GET /search/messages?q=evidence&sender={bob}"); status != http.StatusNotFound {
				t.Errorf("a member's search gives %d %s", status, answer)
			}
		})
	}
}
