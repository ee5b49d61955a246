//go:build !linux

package child

import "os/exec"

// dieWithParent needs Linux; elsewhere a killed test leaves its servers.
func dieWithParent(*exec.Cmd) {}
