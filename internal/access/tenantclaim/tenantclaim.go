// Package tenantclaim has the only refusal of a token whose cause the client is told. Gateways cannot import package auth.
package tenantclaim

import (
	"fmt"

	"github.com/parleychat/parley"
)

// Reason is the refusal of a WebSocket handshake. It fits into a close frame.
const Reason = "bad_token: the claim tenant is missing, or is not an integer from 0 to 4294967295"

// Err matches the error of a genuine token whose claim tenant is missing or malformed.
var Err = fmt.Errorf("auth: %w: token tenant must be an integer from 0 to 4294967295", parley.BadToken)
