package revocation

import (
	"strings"
	"testing"
)

func TestControlOfAMemberHasAKindThatOlderReleasesLack(t *testing.T) {
	for suffix, e := range map[string]Entry{
		"-freeze":         {At: 1, Kind: Freeze, Value: 1},
		"-freezebymember": {At: 1, Kind: Freeze, Value: 1, Token: [16]byte{7}},
		"-ban":            {At: 1, Kind: Ban, Token: [16]byte{7}},
	} {
		if got, ok := Parse(e.String()); !ok || got != e || !strings.HasSuffix(e.String(), suffix) {
			t.Errorf("%s is read as %+v, %t; want the suffix %s", e.String(), got, ok, suffix)
		}
	}
}
