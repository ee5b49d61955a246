// Package compat tests that programs which follow the latest release's user docs keep working,
// and that the data of every release still opens.
//
// Each release has its data in a directory of testdata, and the latest also has the baselines of its interfaces.
// Additions pass; removals and changes fail. Nothing updates a release's baseline. README.md lists the
// baselines and how each was made.
package compat
