package people

import (
	"encoding/base64"
	"errors"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

func TestOlderGatewayCannotLogInAReader(t *testing.T) {
	s := Sessions{Verify: func(string) (parley.TenantID, string, time.Time, error) { return 0, "eve", time.Time{}, nil }}
	for _, claims := range []string{`{"parley_read_only":true}`, `{"parley\u005fread_only" : true }`} {
		token := "header." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".signature"
		if _, _, _, err := s.Authenticate(t.Context(), token, &wire.Device{}); !errors.Is(err, errOldGateway) {
			t.Errorf("%s: got %v, want %v", claims, err, errOldGateway)
		}
	}
}
