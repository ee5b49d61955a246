#!/usr/bin/env bash
# Makes the generated code anew from wire/parley.proto: wire/*.pb.go, the request table, the leader's dispatch, and the
# schema of the TypeScript client. With --check, only fails when that would change it.
set -euo pipefail
cd "$(dirname "$0")/.."

out=.
if [ "${1:-}" = --check ]; then
	out=$(mktemp -d)
	trap 'rm -rf "$out"' EXIT
fi

scripts/tools.sh protoc
go build -o bin/ google.golang.org/protobuf/cmd/protoc-gen-go github.com/planetscale/vtprotobuf/cmd/protoc-gen-go-vtproto
go build -o bin/protoc-gen-parley-ts ./clients/js/generate
go build -o bin/protoc-gen-parley-requests ./internal/routing/requests/generate

# First, so that a request without a declaration fails before any file is written.
protoc --plugin=bin/protoc-gen-parley-requests --parley-requests_out="$out" wire/parley.proto

# The messages that package wire's decoders use again; see wire/request.go.
pooled=()
for message in Request Send Acknowledge Mark ServerMessage Sent Message Reaction MarksChanged; do
	pooled+=(--go-vtproto_opt="pool=github.com/parleychat/parley/wire.$message")
done
protoc --plugin=bin/protoc-gen-go --plugin=bin/protoc-gen-go-vtproto \
	--go_out="$out" --go_opt=paths=source_relative \
	--go-vtproto_out="$out" --go-vtproto_opt=paths=source_relative,features=marshal+unmarshal_unsafe+size+pool \
	"${pooled[@]}" wire/parley.proto

# What a reader does not know it reads over. The generated code would keep it,
# which costs memory that strangers choose, and keep it unchecked: a group with a
# wrong end makes whoever prints the message panic.
sed -i '/m.unknownFields = append(m.unknownFields, /d' "$out/wire/parley_vtproto.pb.go"

# Fields share one buffer, so an append to a bytes field must not overwrite the next field.
sed -i -E '/^\s*m\.\w+ = (append\(m\.\w+, )?dAtA\[/s/iNdEx:postIndex/&:postIndex/' "$out/wire/parley_vtproto.pb.go"

# protoc only parses the schema here, so any version of it makes the same code.
# Its own is not written down, or each machine would make another file.
sed -i '/^\/\/ \tprotoc  *v[0-9.]*$/d' "$out/wire/parley.pb.go"

mkdir -p "$out/clients/js/src/wire"
protoc --plugin=bin/protoc-gen-parley-ts --parley-ts_out="$out/clients/js/src/wire" wire/parley.proto

# The declarations of requests are for the server, not for the SDKs' documentation.
sed -i -e 's| *// shard=.*||' -e '/\/\*\* shard=/d' "$out/wire/parley.pb.go" "$out/clients/js/src/wire/schema.ts"
gofmt -w "$out/wire/parley.pb.go" # the comments that remain were aligned with those

if [ "$out" != . ]; then
	for file in $(cd "$out" && find . -type f); do
		diff -u "$file" "$out/$file" || { echo 'run: make generate' >&2; exit 1; }
	done
fi
