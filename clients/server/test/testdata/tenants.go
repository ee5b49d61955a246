// Takes the steps of tenants.mjs.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/parleychat/parley/clients/server/admin"
)

func main() {
	ctx, url, key, ordinary := context.Background(), os.Args[1], os.Args[2], os.Args[3]
	parley := admin.New(url, key)
	for _, tenant := range []uint32{0, 7} {
		client := admin.Must(parley.ForTenant(tenant))
		if err := client.ImportUsers(ctx, admin.ImportUsersRequest{Users: []admin.NewUser{{User: fmt.Sprint("user", tenant)}}}); err != nil {
			panic(err)
		}
		for _, u := range admin.Must(client.ListUsers(ctx, admin.ListUsersQuery{})).Users {
			fmt.Println(u.User)
		}
	}
	usage := admin.Must(parley.GetUsage(ctx, admin.GetUsageQuery{})).Tenants
	fmt.Println(usage[0].Tenant, usage[1].Tenant)
	_, err := parley.ListUsers(ctx, admin.ListUsersQuery{})
	fmt.Println(err)
	_, err = admin.New(url, ordinary).ForTenant(0)
	fmt.Println(err)
}
