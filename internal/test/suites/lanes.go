package main

import "slices"

// A lane is a queue of suites that need the CPU in the same way.
type lane int

const (
	// realClock suites use sockets, processes or browsers. They often wait, and a long stall can start an election
	// or expire a lease, so only a few run at once.
	realClock lane = iota
	// compute suites are simulators and static checks. They use the CPU that the other lane leaves idle.
	compute
)

// runLanes runs every suite once, in the given order within its lane, and returns the results in the order of completion.
//
// The real-clock lane runs one suite more than there are CPUs. Beside it, the compute lane runs one suite for every two
// CPUs, at a lower priority. Once the real-clock lane is done, the compute lane gets all CPUs at the normal priority.
// Once the compute lane is done, the real-clock lane runs one more suite for each CPU, because its suites wait half of the time.
func runLanes(suites []suite, cpus int, run func(s suite, background bool) result) []result {
	type completion struct {
		lane   lane
		result result
	}
	var (
		results []result
		running [2]int
		done    = make(chan completion)
		waiting = slices.Clone(suites)
	)
	for len(results) < len(suites) {
		limit := [2]int{realClock: cpus + 1, compute: cpus}
		hasWork := func(l lane) bool {
			return running[l] > 0 || slices.ContainsFunc(waiting, func(s suite) bool { return s.lane == l })
		}
		if !hasWork(compute) {
			limit[realClock] += cpus
		}
		shared := hasWork(realClock)
		if shared {
			limit[compute] = max(1, cpus/2)
		}
		next := slices.IndexFunc(waiting, func(s suite) bool { return running[s.lane] < limit[s.lane] })
		if next < 0 {
			c := <-done
			running[c.lane]--
			results = append(results, c.result)
			continue
		}
		s := waiting[next]
		waiting = slices.Delete(waiting, next, next+1)
		running[s.lane]++
		go func() { done <- completion{s.lane, run(s, shared && s.lane == compute)} }()
	}
	return results
}
