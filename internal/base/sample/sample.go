// Package sample chooses a random share of a list.
package sample

import (
	"math"
	"math/rand/v2"
)

// Draw shuffles a list and returns a share of it, from 0 to 1. It rounds up, so any share above 0 has an element.
func Draw[T any](all []T, share float64) []T {
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	count := int(math.Ceil(share * float64(len(all))))
	return all[:min(max(count, 0), len(all))]
}
