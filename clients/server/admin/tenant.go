package admin

import (
	"strconv"
	"strings"
)

const allTenantsPrefix = "parley_all_"

// ForTenant returns a client for one tenant, with the same settings and connections. The key must be from
// `parley key create --all-tenants`. With any other, an older server would act on the key's own tenant.
func (c *Client) ForTenant(tenant uint32) (*Client, error) {
	if !strings.HasPrefix(c.key, allTenantsPrefix) {
		return nil, badRequest("ForTenant needs an API key from `parley key create --all-tenants`")
	}
	client := *c
	client.tenant = strconv.FormatUint(uint64(tenant), 10)
	return &client, nil
}

// explainOldNode adds the cause to an old node's refusal of a key for all tenants. A newer one names the kind of key.
func (c *Client) explainOldNode(e *Error) {
	if strings.HasPrefix(c.key, allTenantsPrefix) && strings.HasSuffix(e.Detail, "unknown or revoked API key") {
		e.Detail += "; the node is older than release 0.7.0, and has no keys for all tenants"
	}
}
