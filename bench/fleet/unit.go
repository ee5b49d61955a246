package fleet

import (
	"fmt"
	"strings"
)

// dimension says what a quantity is made of: the power of each base unit.
type dimension [6]int8

// The base units.
const (
	second = iota
	octet
	message
	connection
	user
	dollar
	pure // of no dimension: machines, cores and shares are plain numbers
)

// units are the words of which units are made, in base units.
var units = map[string]struct {
	scale float64
	base  int
}{
	"µs": {1e-6, second}, "s": {1, second}, "minutes": {60, second}, "day": {86400, second}, "days": {86400, second},
	"month": {365.25 / 12 * 86400, second}, "year": {365.25 * 86400, second}, "years": {365.25 * 86400, second},
	"B": {1, octet}, "KiB": {1 << 10, octet}, "MiB": {1 << 20, octet}, "GiB": {1 << 30, octet}, "GB": {1e9, octet}, "TB": {1e12, octet}, "Gbit": {1e9 / 8, octet},
	"message": {1, message}, "messages": {1, message},
	"connection": {1, connection}, "connections": {1, connection},
	"user": {1, user}, "users": {1, user},
	"USD": {1, dollar},
	"":    {1, pure}, "%": {0.01, pure}, "cores": {1, pure}, "machines": {1, pure}, "copies": {1, pure}, "pages": {1, pure}, "commands": {1, pure},
	"shards": {1, pure}, "partitions": {1, pure},
}

// parseUnit reads one such as USD/TB/month: what follows a stroke divides.
func parseUnit(unit string) (scale float64, d dimension, err error) {
	scale = 1
	for i, word := range strings.Split(unit, "/") {
		u, ok := units[word]
		if !ok {
			return 0, d, fmt.Errorf("fleet: unknown word %q in unit %q", word, unit)
		}
		power := int8(1)
		if i > 0 {
			power = -1
		}
		if power < 0 {
			scale /= u.scale
		} else {
			scale *= u.scale
		}
		if u.base != pure {
			d[u.base] += power
		}
	}
	return scale, d, nil
}

// quantity is a value in base units.
type quantity struct {
	value float64
	of    dimension
}

func (a quantity) times(b quantity) quantity {
	for i := range a.of {
		a.of[i] += b.of[i]
	}
	return quantity{a.value * b.value, a.of}
}

func (a quantity) over(b quantity) quantity {
	for i := range a.of {
		a.of[i] -= b.of[i]
	}
	return quantity{a.value / b.value, a.of}
}
