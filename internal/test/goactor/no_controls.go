//go:build sdk0.2.0 || sdk0.3.0

package main

import "github.com/parleychat/parley/client"

// These SDKs have no cards, notices, controls or annotations.

func (d *device) controlMethods() map[string]any { return nil }

func (d *device) annotationMethods() map[string]any { return nil }

func (sendOptions) addCard(*client.Extras) {}

func (d *device) withControls(_ any, encoded object) object { return encoded }
