package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
)

const recordSize = 200

// events is JSON with random values, from which records are cut.
var events = func() (b []byte) {
	random := rand.New(rand.NewPCG(1, 2))
	types := []string{"placed", "paid", "packed", "shipped", "delivered"}
	for len(b) < 1<<20 {
		b = fmt.Appendf(b, `{"id":"%016x","type":%q,"customer":%d,"cents":%d}`,
			random.Uint64(), types[random.IntN(len(types))], random.IntN(1e7), random.IntN(1e5))
	}
	return b
}()

func record(log int, seq uint64) []byte {
	at := rand.NewPCG(uint64(log), seq).Uint64() % uint64(len(events)-recordSize)
	return events[at : at+recordSize]
}

// logName returns names of equal length, so that none is a prefix of another.
func logName(log int) string { return "order/" + strconv.Itoa(10_000_000+log) }
