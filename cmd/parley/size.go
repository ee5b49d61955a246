package main

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strings"
)

// size is a number of bytes as a flag: 64MiB, 1.5GB, 4096.
type size int64

var units = []struct {
	name  string
	bytes int64
}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"GB", 1e9}, {"MB", 1e6}, {"KiB", 1 << 10}, {"kB", 1e3}, {"B", 1}}

// String implements pflag.Value.
func (s size) String() string {
	for _, u := range units {
		if n := int64(s); n >= u.bytes && n%u.bytes == 0 {
			return fmt.Sprintf("%d%s", n/u.bytes, u.name)
		}
	}
	return "0B"
}

var sizeForm = regexp.MustCompile(`^\+?([0-9]+(?:\.[0-9]+)?) ?([a-z]*)$`)

// sizeUnits follow GNU coreutils: MB is decimal, and M and MiB are binary.
var sizeUnits = map[string]int64{
	"": 1, "b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
	"ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40,
	"k": 1 << 10, "m": 1 << 20, "g": 1 << 30, "t": 1 << 40,
}

// Set implements pflag.Value. A fraction of a byte is rounded down.
func (s *size) Set(text string) error {
	match := sizeForm.FindStringSubmatch(strings.ToLower(text))
	if match == nil || sizeUnits[match[2]] == 0 {
		return errors.New("expected a size such as 64MiB or 1.5GB: a number, then B, KiB, MiB, GiB, TiB, kB, MB, GB or TB")
	}
	exact, _ := new(big.Rat).SetString(match[1]) // sizeForm matches only numbers
	exact.Mul(exact, big.NewRat(sizeUnits[match[2]], 1))
	switch n := new(big.Int).Quo(exact.Num(), exact.Denom()); {
	case !n.IsInt64():
		return errors.New("expected a size below 8 EiB")
	case !exact.IsInt() && (n.Sign() == 0 || sizeUnits[match[2]] == 1): // 0 often means "no limit"
		return errors.New("expected a whole number of bytes, or a larger unit as in 1.5GB")
	default:
		*s = size(n.Int64())
		return nil
	}
}

// Type implements pflag.Value.
func (s *size) Type() string { return "size" }
