// Package readiness decides whether a node's replicas have caught up with their leaders, and gives the
// reasons that /healthz and /readyz report for them.
//
//	w := readiness.NewWatcher(options)
//	go w.Run(ctx)
//	state, faults := w.Reasons(m, host.Placed())
//
// A replica has caught up once it has applied what its leader had applied at the previous look.
package readiness
