// Package web holds the messenger that a server shows at its root, as bundled from
// src; docs/internals/messenger.md tells how it is made. It is a client like any other: all that it
// knows of the protocol is the TypeScript client's, in clients/js.
//
//	http.Handle("/", http.FileServerFS(web.Files()))
package web

import (
	"embed"
	"io/fs"
	"sync"
)

//go:embed all:dist
var files embed.FS

// Files are those of the messenger. A NAME.gz beside a file is the same, compressed with gzip.
// It is made when it is first opened or its size is asked for, and then stays in memory.
func Files() fs.FS { return bundle() }

var bundle = sync.OnceValue(func() fs.FS {
	g, err := newGzipFS(files)
	if err != nil {
		panic(err) // the folder is embedded
	}
	sub, err := fs.Sub(g, "dist") // which also has ReadFile, ReadDir, Glob and Sub
	if err != nil {
		panic(err)
	}
	return sub
})
