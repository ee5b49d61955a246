package revocation

import (
	"strings"
	"testing"
)

func TestStoredForm(t *testing.T) {
	zeros := strings.Repeat("0", 30)
	for _, kind := range kinds {
		e := Entry{At: 1767225600000000, Tenant: 7, Kind: kind, Of: [16]byte{1}, Target: [16]byte{2}, Token: [16]byte{3}, Value: 9}
		if kind == Device {
			e.TokenExpires, e.Value = 9, 0
		}
		text := "1767225600000000-7-01" + zeros + "-02" + zeros + "-03" + zeros + "-9-" + string(kind)
		if e.OfControl() { // Token is a member
			text += "bymember"
		}
		if got, ok := Parse(text); !ok || got != e {
			t.Errorf("%s parses as %+v, %v", text, got, ok)
		}
		for n := range text {
			if _, ok := Parse(text[:n]); ok {
				t.Errorf("the truncated entry %q parses", text[:n])
			}
		}
	}
}
