package testenv

import (
	"os"
	"strconv"
	"testing"
)

// Seeds returns the seeds that a randomised test runs: count of them, from 1 on. PARLEY_SEEDS changes the count,
// PARLEY_FIRST_SEED changes the start, and PARLEY_SEED selects one seed.
func Seeds(t testing.TB, count uint64) (first, last uint64) {
	t.Helper()
	if os.Getenv("PARLEY_SEED") == "" {
		count = number(t, "PARLEY_SEEDS", count)
	} else {
		count = 1
	}
	if count == 0 {
		t.Fatal("PARLEY_SEEDS is 0; it must be at least 1")
	}
	first = FirstSeed(t)
	return first, first + count - 1
}

// FirstSeed returns PARLEY_SEED, or else PARLEY_FIRST_SEED, or else 1.
func FirstSeed(t testing.TB) uint64 {
	t.Helper()
	return number(t, "PARLEY_SEED", number(t, "PARLEY_FIRST_SEED", 1))
}

func number(t testing.TB, variable string, unset uint64) uint64 {
	t.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return unset
	}
	n, err := strconv.ParseUint(text, 10, 63)
	if err != nil {
		t.Fatalf("%s is %q; it must be a whole number", variable, text)
	}
	return n
}
