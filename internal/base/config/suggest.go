package config

import (
	"math"
	"os"
	"regexp"
	"strings"

	"github.com/agnivade/levenshtein"
	"github.com/spf13/pflag"
)

// nameMax limits the part of a name that is compared.
const nameMax = 64

// Nearest returns the flag whose name is most similar to name. A flag that differs only by a
// suffix is preferred, so that "data-dir" finds "data" and "jwks" finds "jwks-url".
func Nearest(flags *pflag.FlagSet, name string) (best string) {
	name = strings.TrimPrefix(strings.ToUpper(name[:min(len(name), nameMax)]), prefix)
	name = strings.Trim(strings.ReplaceAll(strings.ToLower(name), "_", "-"), "-")
	bestScore := math.MaxInt
	flags.VisitAll(func(f *pflag.Flag) {
		edits := levenshtein.ComputeDistance(name, f.Name)
		score := 3 * edits
		if strings.HasPrefix(name, f.Name+"-") || strings.HasPrefix(f.Name, name) {
			score = edits
		}
		if score < bestScore {
			best, bestScore = f.Name, score
		}
	})
	return best
}

// serviceLink matches the variables that Kubernetes sets for a service whose name starts with parley.
var serviceLink = regexp.MustCompile(`^\w*(_SERVICE_(HOST|PORT)|_PORT_\d+_|_PORT=(tcp|udp|sctp)://)`)

// Unknown maps each PARLEY_ variable that is no setting to the nearest valid name. Unknown
// variables are never errors, because other tools use the prefix too.
func Unknown(schema *pflag.FlagSet) map[string]string {
	found := map[string]string{}
	for _, entry := range os.Environ() {
		variable, _, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(strings.ToUpper(variable), prefix) || serviceLink.MatchString(entry) {
			continue
		}
		if nearest := Variable(Nearest(schema, variable)); variable != nearest {
			found[variable] = nearest
		}
	}
	return found
}
