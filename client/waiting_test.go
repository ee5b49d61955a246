package client

import "testing"

func TestEverythingIsSyncedOnceForFeatureWaiting(t *testing.T) {
	var c Client
	for i, step := range []struct {
		feature string
		full    bool
	}{{FeatureThreads, false}, {FeatureWaiting, true}, {FeatureWaiting, false}, {FeatureThreads, false}, {FeatureWaiting, true}} {
		c.meta.Cursor = []byte{1}
		c.adoptWaiting([]string{step.feature})
		if full := c.meta.Cursor == nil; full != step.full {
			t.Errorf("connection %d, with %s: a full sync is %v", i, step.feature, full)
		}
	}
}
