package rest

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

// tenantHeader names the tenant of an admin request. A key for all tenants needs it.
const tenantHeader = "Parley-Tenant"

var errNoTenant = fmt.Errorf("%w: the API key is for all tenants, so the request needs the header %s", parley.BadRequest, tenantHeader)

// credential is what an admin request comes with.
type credential struct {
	bearer  string   // an API key or a moderator's token
	tenants []string // the values of tenantHeader

	spansTenants bool // the operation can cover all tenants, so it needs no header
}

func credentialOf(ctx huma.Context) (c credential, err error) {
	c.bearer, err = bearer(ctx)
	ctx.EachHeader(func(name, value string) {
		if name == tenantHeader {
			c.tenants = append(c.tenants, value)
		}
	})
	c.spansTenants = ctx.Operation().OperationID == usageOperation
	return c, err
}

// choose sets the tenant of a key for all tenants. Any other caller may only name their own.
func (o *operator) choose(c credential) error {
	forAll := o.Allows(auth.AllTenants)
	if len(c.tenants) == 0 {
		if forAll && !c.spansTenants {
			return errNoTenant
		}
		o.everyTenant = forAll
		return nil
	}
	text := strings.Join(c.tenants, ",")
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil || strconv.FormatUint(n, 10) != text { // some programs read 010 as 8
		return fmt.Errorf("%w: the header %s must be one integer from 0 to 4294967295, without leading zeros; got %.40q",
			parley.BadRequest, tenantHeader, text)
	}
	named := parley.TenantID(n)
	switch {
	case forAll:
		o.Tenant = named
	case named != o.Tenant && o.subject != "":
		return fmt.Errorf("%w: the header %s names tenant %d, but the moderator belongs to tenant %d",
			parley.NotAllowed, tenantHeader, named, o.Tenant)
	case named != o.Tenant:
		return fmt.Errorf("%w: the header %s names tenant %d, but the API key belongs to tenant %d; create a key with --all-tenants",
			parley.NotAllowed, tenantHeader, named, o.Tenant)
	}
	return nil
}

// caller identifies an operator in limits and in the audit log's open records. A key for all tenants is one caller in each.
func (o *operator) caller() [16]byte {
	id := keyCaller(o.ID)
	binary.LittleEndian.PutUint32(id[:], binary.LittleEndian.Uint32(id[:])^uint32(o.Tenant))
	return id
}

// whole is caller, except that a key for all tenants is one caller. Else it could use up the reserve of a shared limit.
func (o *operator) whole() [16]byte {
	if o.Allows(auth.AllTenants) {
		return keyCaller(o.ID)
	}
	return o.caller()
}
