package web_test

import (
	"fmt"
	"io/fs"

	"github.com/parleychat/parley/web"
)

func Example() {
	names, err := fs.Glob(web.Files(), "*")
	fmt.Println(names, err)
	// Output: [THIRD_PARTY_NOTICES.txt assets console icons index.html manifest.webmanifest sw.js sw.js.gz] <nil>
}
