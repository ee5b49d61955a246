package expiring

import "testing"

func TestAnEntrySurvivesOneRotation(t *testing.T) {
	var g Generations[string, int]
	g.Set("left", 1)
	g.Set("renewed", 1)
	g.Set("deleted", 1)
	forgot := g.Rotate()
	g.Set("renewed", 2)
	g.Delete("deleted")
	if forgot || g.Get("left") != 1 || g.Get("renewed") != 2 || g.Get("deleted") != 0 || g.Young() != 1 {
		t.Errorf("after one rotation: %v, and forgot is %v", g, forgot)
	}
	if forgot := g.Rotate(); !forgot || g.Get("left") != 0 || g.Get("renewed") != 2 {
		t.Errorf("after two rotations: %v, and forgot is %v", g, forgot)
	}
}

func TestASteadyLoadAllocatesNothing(t *testing.T) {
	var g Generations[int, int]
	generation := func() {
		for i := range 100 {
			g.Set(i, i)
		}
		g.Rotate()
	}
	generation()
	if n := testing.AllocsPerRun(10, generation); n != 0 {
		t.Errorf("%v allocations for each generation", n)
	}
}
