// Package rules is Parley's deterministic state machine: the commands, the rows, their encodings,
// and what each command does. Package chat proposes the commands and reads the rows.
//
//	e, err := engine.Open(fs, "data", &rules.Machine{}, engine.Options{})
//
// Invariants:
//
//   - Apply depends only on the command and the rows. layering_test.go forbids clocks, randomness,
//     files and the network here.
//   - A refused command changes nothing.
//   - Apply never changes for an existing log. New behaviour needs a new rules version.
//
// docs/internals/format/chat.md specifies the stored bytes.
package rules
