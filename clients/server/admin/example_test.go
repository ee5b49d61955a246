package admin_test

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/parleychat/parley/clients/server/admin"
)

func ExampleVerifyWebhook() {
	unsigned := http.Header{}
	events, err := admin.VerifyWebhook("whsec_c2VjcmV0", []byte(`[{"type": "parley.user.erased.v1"}]`), unsigned)
	if failure, ok := errors.AsType[*admin.Error](err); ok {
		fmt.Println(len(events), failure.Code)
	}
	// Output: 0 bad_signature
}
