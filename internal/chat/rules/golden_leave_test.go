package rules

import (
	"testing"

	"github.com/parleychat/parley"
)

func TestGoldenLeave(t *testing.T) {
	var controls parley.Controls
	controls.Permissions[parley.MayLeave] = nobody
	change := ControlChange(nil).WithPermission(parley.MayLeave, nobody)
	checkSamples(t, "testdata/leave.golden", map[string][]byte{
		"command remove": AppendAfterBlock(AppendRemove(nil, goldenRoom, goldenAnn, goldenAnn)),
		"row controls":   goldenConversation().withControls(controls).withBackendLeave(change),
	})
}
