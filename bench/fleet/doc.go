// Package fleet computes what a fleet of Parley would take: how many machines, how
// much disk, memory, network and money, for so many users and messages.
//
//	measured, err := fleet.Recorded() // or fleet.ReadMeasurements("docs/bench")
//	plan, err := fleet.New(measured, map[string]float64{"peak": 1e6})
//	err = plan.WritePage(os.Stdout)
//
// The model is the table in sheet.go, read from top to bottom. Each line has a name,
// a unit, and a formula of lines above it, of numbers, and of measurements, as
// gateway_50k.cpu_us_per_msg, which is a field of gateway-50k.json. The formulas that
// the page shows are the ones that are computed, and their units are checked: messages
// a second times microseconds a message are cores, and nothing else.
//
// It is arithmetic, no simulation, and no fleet has ever been measured.
package fleet
