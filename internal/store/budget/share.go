package budget

import (
	"cmp"
	"slices"
)

const (
	// workDecay is what remains of a store's recent work after a tick: half after 14 s.
	workDecay = 0.95

	// floorPart of the row memory is divided evenly, so that a quiet shard keeps its few rows beside a busy one.
	floorPart = 4

	// slackPart of the row memory is what a store that has just become busy may use beyond its limit.
	slackPart = 16

	// headsMin is the least budget for heads. Less would fill between two ticks.
	headsMin = 64 << 20
)

func (a *account) read(now Usage) {
	a.hungry = now.RowsRead != a.RowsRead
	a.work = a.work*workDecay + float64(now.Commands-a.Commands+now.RowsRead-a.RowsRead)
	a.Usage = now
}

// need is the row memory that a store could use during the next tick.
func (a *account) need(floor int64) int64 {
	if a.hungry {
		return a.Rows + max(a.Rows/4, floor)
	}
	return a.Rows
}

// shareRows divides the row memory by weighted max-min fairness, with recent work as the weight: a
// store gets what it needs, unless that is more than its share of what the others leave.
func shareRows(stores []*account, total int64) {
	if len(stores) == 0 {
		return
	}
	floor, left := total/floorPart/int64(len(stores)), total
	var used, hungry int64
	var work float64
	for _, a := range stores {
		a.RowLimit = min(a.need(floor), floor)
		left, used, work = left-a.RowLimit, used+a.Rows, work+a.work+1
		if a.hungry {
			hungry++
		}
	}
	for _, a := range stores {
		a.Part = (a.work + 1) / work
	}
	lacks := func(a *account) int64 { return a.need(floor) - a.RowLimit }
	for _, a := range slices.SortedFunc(slices.Values(stores), func(a, b *account) int {
		return cmp.Compare(float64(lacks(a))/(a.work+1), float64(lacks(b))/(b.work+1))
	}) {
		more := min(lacks(a), int64(float64(left)*(a.work+1)/max(work, a.work+1)))
		a.RowLimit, left, work = a.RowLimit+more, left-more, work-a.work-1
	}
	// What nobody needs is offered to all, because any store may be the next to grow. If many take
	// it at once, the next tick corrects that.
	for _, a := range stores {
		a.RowLimit = max(a.RowLimit+left/max(hungry, 1), floor, 1)
		if len(stores) > 1 && used < total/8*9 {
			a.RowSlack = total / slackPart
		}
	}
}

// shareHeads has the largest open heads closed until the rest fit the budget. Only a leader can close
// a head, and the leaders on other nodes usually close theirs for the same reason, so a follower asks
// for it only at one and a half times the budget. At four times the budget, with the heads that wait
// for a flush, the stores that have more than an even share refuse commands.
func shareHeads(stores []*account, total int64) {
	var open, closed int64
	for _, a := range stores {
		open, closed = open+a.OpenHead, closed+a.ClosedHeads
	}
	for _, a := range stores {
		a.Refuse = open+closed > 4*total && a.OpenHead+a.ClosedHeads > total/int64(len(stores))
	}
	if open <= total {
		return
	}
	urgent := open > total/2*3
	for _, a := range slices.SortedFunc(slices.Values(stores), func(a, b *account) int { return cmp.Compare(b.OpenHead, a.OpenHead) }) {
		if open <= total {
			break
		}
		a.CloseHead, open = a.Leads || urgent, open-a.OpenHead
	}
}
