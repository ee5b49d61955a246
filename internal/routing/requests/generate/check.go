package main

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// checker writes a check method for each message in a request that has something to check.
type checker struct {
	g      *protogen.GeneratedFile
	checks map[*protogen.Message]bool // whether a message that was visited has the method
}

func writeChecks(g *protogen.GeneratedFile, all []request) {
	c := checker{g, make(map[*protogen.Message]bool)}
	for _, r := range all {
		c.visit(r.Message, r.shard == "ConversationOrHome")
	}
	g.P("// checkBodies counts the bodies of a request, and checks the shape of the last one.")
	g.P("func (r *Request) checkBodies() (bodies int, err error) {")
	for _, r := range all {
		g.P("if r.", r.GoName, " != nil {\nbodies++")
		if c.checks[r.Message] {
			g.P("err = r.", r.GoName, ".check()")
		}
		g.P("}")
	}
	g.P("return bodies, err\n}")
}

// visit writes a message's method if it needs one, and reports whether it does. With orHome, its conversation may be empty.
func (c checker) visit(m *protogen.Message, orHome bool) bool {
	if checks, visited := c.checks[m]; visited {
		return checks
	}
	var single, lists []string
	for _, f := range m.Fields {
		value, check := "m."+f.GoName, c.checkOf(f)
		if f.Desc.HasOptionalKeyword() {
			value = "m.Get" + f.GoName + "()"
		}
		switch {
		case f.Desc.IsList():
			lists = append(lists, orReturn("checkLength(len(%s))", value))
			if check != "" {
				lists = append(lists, "for _, v := range "+value+" {", orReturn(check, "v"), "}")
			}
		case check == "":
		case f.Desc.Kind() == protoreflect.StringKind: // saves a call for each empty field of a send
			single = append(single, "if "+value+` != "" {`, orReturn(check, value), "}")
		case f.Message != nil:
			single = append(single, "if "+value+" != nil {", orReturn(check, value), "}")
		case orHome && f.GoName == "Conversation" && has(m, "external_id"): // one of the two names the conversation
			single = append(single, `if len(m.Conversation) > 0 || m.ExternalId == "" {`, orReturn(check, value), "}")
		case orHome && f.GoName == "Conversation":
			single = append(single, "if len(m.Conversation) > 0 {", orReturn(check, value), "}")
		default:
			single = append(single, orReturn(check, value))
		}
	}
	c.checks[m] = len(single)+len(lists) > 0
	if c.checks[m] {
		c.g.P("func (m *", m.GoIdent.GoName, ") check() error {")
		for _, line := range slices.Concat(single, lists) {
			c.g.P(line)
		}
		c.g.P("return nil\n}\n")
	}
	return c.checks[m]
}

// checkOf returns the format of the call that checks one value of a field, or "" if every value is valid.
func (c checker) checkOf(f *protogen.Field) string {
	switch kind := f.Desc.Kind(); {
	case kind == protoreflect.StringKind:
		return "checkText(%s)"
	case kind == protoreflect.BytesKind && (f.GoName == "Conversation" || f.GoName == "Conversations"):
		return "checkConversation(%s)"
	case kind == protoreflect.BytesKind && f.GoName == "Device":
		return "checkDevice(%s)"
	case f.Message != nil && c.visit(f.Message, false):
		return "%s.check()"
	}
	return ""
}

func orReturn(check, value string) string {
	return "if err := " + fmt.Sprintf(check, value) + "; err != nil {\nreturn err\n}"
}
