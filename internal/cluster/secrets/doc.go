// Package secrets gives each node the cluster's Web Push key and development key, as files in its data
// directory.
//
//	files := &secrets.Files{Data: data, Logger: logger, Open: openKeys}
//	err := files.Adopt(id, e)    // whenever a store is opened
//	err = files.Fetch(ctx, host) // in the background
//
// Every shard inherits the secrets as replicated values, so a node has them with its first store. A node
// without one fetches them from any leader.
package secrets
