// Command generate is a protoc plugin. From the declarations on the fields of Request it writes the table of
// package requests, the leader's dispatch and the shape checks of package wire. It also writes wire's UnmarshalVT methods.
package main

import (
	"fmt"
	"regexp"
	"strings"

	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/types/pluginpb"
)

const module = "github.com/parleychat/parley"

// request is a body of Request, with its declaration.
type request struct {
	*protogen.Field
	shard          string // the name of a requests.Shard
	repeat, inline bool
}

var (
	declaration = regexp.MustCompile(`^shard=(\S+) repeat=(yes|no)( inline)?$`)
	shards      = map[string]string{
		"home": "Home", "conversation": "Conversation", "conversation-or-home": "ConversationOrHome",
		"invitation": "Invitation", "several": "Several",
	}
)

func main() { protogen.Options{}.Run(generate) }

func generate(p *protogen.Plugin) error {
	p.SupportedFeatures = uint64(pluginpb.CodeGeneratorResponse_FEATURE_PROTO3_OPTIONAL)
	all, err := declared(p.FilesByPath["wire/parley.proto"])
	if err != nil {
		return err
	}
	create := func(name, pkg, imports string) *protogen.GeneratedFile {
		g := p.NewGeneratedFile(name, "")
		g.P("// Code generated from wire/parley.proto by `make generate`. DO NOT EDIT.\n\npackage ", pkg, "\n", imports)
		return g
	}
	writeTable(create("internal/routing/requests/table.pb.go", "requests", `import "`+module+`/wire"`), all)
	imports := fmt.Sprintf("import (\n%q\n\n%q\n%q\n)", "context", module+"/internal/leader/work", module+"/wire")
	writeDispatch(create("internal/leader/request/dispatch.pb.go", "request", imports), all)
	writeChecks(create("wire/parley_check.pb.go", "wire", ""), all)
	writeUnmarshal(create("wire/parley_unmarshal.pb.go", "wire", `import "bytes"`), p.FilesByPath["wire/parley.proto"].Messages)
	return nil
}

// declared returns the bodies of Request. Each must have a declaration that fits its fields.
func declared(f *protogen.File) (all []request, err error) {
	for _, m := range f.Messages {
		for _, body := range m.Fields {
			if m.Desc.Name() != "Request" || body.Message == nil {
				continue
			}
			d := declaration.FindStringSubmatch(strings.TrimSpace(string(body.Comments.Trailing)))
			if d == nil || shards[d[1]] == "" {
				return nil, fmt.Errorf("%s needs a comment such as // shard=conversation repeat=no; see the comment above Request",
					body.Desc.FullName())
			}
			if has(body.Message, "conversation") != strings.HasPrefix(d[1], "conversation") {
				return nil, fmt.Errorf("%s has shard=%s, but a request goes to its conversation exactly if it has that field",
					body.Desc.FullName(), d[1])
			}
			all = append(all, request{body, shards[d[1]], d[2] == "yes", d[3] != ""})
		}
	}
	return all, nil
}

func has(m *protogen.Message, field string) bool { return m.Desc.Fields().ByTextName(field) != nil }

func writeTable(g *protogen.GeneratedFile, all []request) {
	g.P("// Target returns where a request goes, and the conversation that it names. The ID may be invalid.")
	g.P("func Target(q *wire.Request) (to Shard, conversation []byte) {\nswitch {")
	var repeatable []string
	for _, r := range all {
		id := "nil"
		if has(r.Message, "conversation") {
			id = "q." + r.GoName + ".Conversation"
		} else if r.shard == "Invitation" {
			id = "invited(q." + r.GoName + ".Code)"
		}
		g.P("case q.", r.GoName, " != nil:\nreturn ", r.shard, ", ", id)
		if r.repeat {
			repeatable = append(repeatable, "q."+r.GoName+" != nil")
		}
	}
	g.P("}\nreturn Unknown, nil\n}\n")
	g.P("// Repeatable reports whether a request is idempotent and cannot undo a later change.")
	g.P("func Repeatable(q *wire.Request) bool {\nreturn ", strings.Join(repeatable, " ||\n"), "\n}")
}

func writeDispatch(g *protogen.GeneratedFile, all []request) {
	g.P("// call runs the handler of a job's request.")
	g.P("func (h *handlers) call(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {\nswitch q := j.Request; {")
	for _, r := range all {
		if !r.inline {
			g.P("case q.", r.GoName, " != nil:\nreturn h.Handle", r.GoName, "(ctx, j)")
		}
	}
	g.P("}\nreturn nil, errUnknown\n}")
}
