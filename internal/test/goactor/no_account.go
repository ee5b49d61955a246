//go:build sdk0.2.0

package main

import "github.com/parleychat/parley/client/e2ee"

// The SDK of 0.2.0 has no account keys.

func (d *device) accountMethods() map[string]any { return nil }

func unverified(e2ee.Status) []object { return nil }
