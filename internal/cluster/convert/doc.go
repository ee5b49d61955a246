// Package convert makes a stopped standalone server, or the restored backup of a cluster, the first node
// of a new cluster. It is "parley cluster init".
//
//	done, err := convert.Run(ctx, convert.Config{Data: data, Addresses: addresses, Media: bucket})
//
// One write commits the conversion, and Run can be repeated after an interruption at any point.
package convert
