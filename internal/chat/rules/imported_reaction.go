package rules

import "github.com/parleychat/parley/engine"

// From Version9 on, a react command outside a channel can end with the byte 1. The reaction is then imported:
// it passes a freeze and a silence, and it replaces or removes only an imported one.

// importedBit is set in the stored length of an imported reaction's emoji.
const importedBit = 0x80

// MarkImported completes the body of a react or hide command that is imported.
func MarkImported(body []byte) []byte { return append(body, 1) }

func importsReaction(c *engine.Command) bool {
	if c.Kind != KindReact {
		return false
	}
	d := Decoder{Rest: c.Body}
	d.Target()
	d.Text()
	return d.U8() == 1 && d.Whole()
}
