package admin

import (
	"strconv"
	"strings"
)

const allTenantsPrefix = "parley_all_"

// ForTenant returns a client for one tenant, with the same settings and connections. The key must be from
// `parley key create --all-tenants`.
func (c *Client) ForTenant(tenant uint32) (*Client, error) {
	if !strings.HasPrefix(c.key, allTenantsPrefix) {
		return nil, badRequest("ForTenant needs an API key from `parley key create --all-tenants`")
	}
	client := *c
	client.tenant = strconv.FormatUint(uint64(tenant), 10)
	return &client, nil
}
