// Package release names the running build.
package release

import (
	"regexp"
	"runtime/debug"
	"strings"
)

// Number is the version of this source tree: that of a release in its commit, and otherwise that
// of the next release with "-dev". scripts/dist.sh reads this line.
const Number = "0.8.0-dev"

// pseudoVersion matches the end of the version that Go gives to a commit without a tag.
var pseudoVersion = regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})(\+dirty)?$`)

// Version returns the Git tag of the build if it has one, such as "v0.3.0". Otherwise it returns Number,
// with the commit if that is known: "v0.3.0-dev+0123456789ab".
func Version() string {
	info, _ := debug.ReadBuildInfo()
	return of(info)
}

func of(info *debug.BuildInfo) string {
	const module = "github.com/parleychat/parley"
	if info == nil {
		return "v" + Number
	}
	for _, m := range append([]*debug.Module{&info.Main}, info.Deps...) { // another program may embed the server
		if m.Path != module || !strings.HasPrefix(m.Version, "v") || m.Replace != nil {
			continue
		}
		if commit := pseudoVersion.FindStringSubmatch(m.Version); commit != nil {
			return "v" + Number + "+" + commit[1] + strings.Replace(commit[2], "+", ".", 1)
		}
		if Check("", m.Version) == nil { // an older number is a fork's own tag, for which other processes would refuse this one
			return m.Version
		}
	}
	return "v" + Number
}
