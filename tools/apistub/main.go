// Apistub writes the baseline for apicheck: the Go declarations of a release,
// without comments, function bodies and unexported functions, as a txtar archive.
// It also leaves out the functions that take a private.Key, which no release promises.
// It includes internal packages, because exported declarations may use their types.
//
// It reads a tar archive of the sources from standard input; see scripts/release.sh.
package main

import (
	"archive/tar"
	"bytes"
	"errors"
	"go/ast"
	"go/build"
	"go/format"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"log"
	"os"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	var baseline txtar.Archive
	for files := tar.NewReader(os.Stdin); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			_, err = os.Stdout.Write(txtar.Format(&baseline))
			return err
		}
		if err != nil {
			return err
		}
		source, err := io.ReadAll(files)
		if err != nil {
			return err
		}
		if !isBuilt(header.Name, source) {
			continue
		}
		stub, err := declarations(header.Name, source)
		if err != nil {
			return err
		}
		if stub != nil {
			baseline.Files = append(baseline.Files, txtar.File{Name: header.Name, Data: stub})
		}
	}
}

// isBuilt reports whether a file is part of a build for linux/amd64.
func isBuilt(name string, source []byte) bool {
	context := build.Default
	context.GOOS, context.GOARCH = "linux", "amd64"
	context.OpenFile = func(string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(source)), nil }
	match, _ := context.MatchFile("", name)
	return match && strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go")
}

// isPrivate reports whether a function's first parameter is a private.Key. Package private is never imported under another name.
func isPrivate(file *ast.File, f *ast.FuncDecl) bool {
	imported := slices.ContainsFunc(file.Imports, func(spec *ast.ImportSpec) bool {
		return spec.Path.Value == `"github.com/parleychat/parley/internal/private"`
	})
	parameters := f.Type.Params.List
	return imported && len(parameters) > 0 && types.ExprString(parameters[0].Type) == "private.Key"
}

// declarations returns nil for a file of a command.
func declarations(name string, source []byte) ([]byte, error) {
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil || file.Name.Name == "main" {
		return nil, err
	}
	file.Decls = slices.DeleteFunc(file.Decls, func(decl ast.Decl) bool {
		switch d := decl.(type) {
		case *ast.FuncDecl:
			d.Body = nil
			// An unexported method without a signature may mark the members of a sealed interface.
			marker := d.Recv != nil && d.Type.Params.NumFields()+d.Type.Results.NumFields() == 0
			return (!d.Name.IsExported() && !marker) || isPrivate(file, d)
		case *ast.GenDecl:
			d.Specs = slices.DeleteFunc(d.Specs, func(spec ast.Spec) bool {
				return d.Tok == token.VAR && !slices.ContainsFunc(spec.(*ast.ValueSpec).Names, (*ast.Ident).IsExported)
			})
			return len(d.Specs) == 0
		}
		return false
	})
	var stub bytes.Buffer
	err = format.Node(&stub, token.NewFileSet(), file)
	return stub.Bytes(), err
}
