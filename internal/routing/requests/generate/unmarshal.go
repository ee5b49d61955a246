package main

import "google.golang.org/protobuf/compiler/protogen"

// writeUnmarshal gives each message an UnmarshalVT. vtprotobuf's own would be a second decoder of 32,000 lines.
func writeUnmarshal(g *protogen.GeneratedFile, messages []*protogen.Message) {
	for _, m := range messages {
		g.P("// UnmarshalVT decodes a copy of b. A string or slice of m keeps that whole copy in memory.")
		g.P("func (m *", m.GoIdent.GoName, ") UnmarshalVT(b []byte) error { return m.UnmarshalVTUnsafe(bytes.Clone(b)) }\n")
		writeUnmarshal(g, m.Messages)
	}
}
