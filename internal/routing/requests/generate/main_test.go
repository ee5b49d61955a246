package main

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/types/pluginpb"
)

// schema has one request, which names a conversation.
const schema = `file_to_generate: "wire/parley.proto" proto_file {
	name: "wire/parley.proto" syntax: "proto3" options { go_package: "example.com/wire" }
	message_type { name: "Request" field { name: "poke" number: 2 type: TYPE_MESSAGE type_name: ".Poke" } }
	message_type { name: "Poke" field { name: "conversation" number: 1 type: TYPE_BYTES } }
	source_code_info { location { path: [4, 0, 2, 0] span: [0, 0, 0] trailing_comments: "COMMENT" } }
}`

func TestARequestNeedsAValidDeclaration(t *testing.T) {
	for comment, valid := range map[string]bool{
		"shard=conversation repeat=no":         true,
		"shard=conversation repeat=yes inline": true,
		"":                                     false,
		"shard=conversation":                   false,
		"shard=conversations repeat=no":        false,
		"shard=home repeat=no":                 false,
	} {
		var q pluginpb.CodeGeneratorRequest
		if err := prototext.Unmarshal([]byte(strings.Replace(schema, "COMMENT", comment, 1)), &q); err != nil {
			t.Fatal(err)
		}
		p, err := protogen.Options{}.New(&q)
		if err != nil {
			t.Fatal(err)
		}
		if err := generate(p); valid != (err == nil) || (!valid && !strings.Contains(err.Error(), "Request.poke")) {
			t.Errorf("with the comment %q: %v", comment, err)
		}
	}
}
