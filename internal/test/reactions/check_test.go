// Package reactions lists every event and state against every part that must react to it.
package reactions

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/events"
)

// A row says how each part reacts to an event or a state.
type row struct {
	notifications cell // are sent, withheld or cleared
	badge         cell // the number that a phone's icon is sent
	search        cell // finds what its user can read, and nothing else
	erasure       cell // of a user removes what is theirs
	export        cell // has what its user can read, and nothing else
	restore       cell // to an earlier time does not undo a security decision
	succession    cell // keeps a group or channel with an owner who can act
}

// A cell has either the test that shows a reaction, or the reason why none is needed.
type cell struct {
	dir, test string // the test's package, and its name with an optional "/case"
	reason    string
}

func test(dir, name string) cell { return cell{dir: dir, test: name} }
func none(reason string) cell    { return cell{reason: reason} }

func TestEveryEventAndStateHasARow(t *testing.T) {
	var names []string
	for e := chat.MessageCreated; e <= events.TypeMax; e++ {
		names = append(names, strings.TrimSuffix(strings.TrimPrefix(events.TypeName(e), "parley."), ".v1"))
	}
	names = append(names, states...)
	for _, name := range names {
		if _, ok := table[name]; !ok {
			t.Errorf("%q has no row: add one, and decide for each part how it reacts", name)
		}
	}
	for name := range table {
		if !slices.Contains(names, name) {
			t.Errorf("the row %q is neither an event type nor a listed state", name)
		}
	}
}

func TestEveryCellHasATestOrAReason(t *testing.T) {
	tests := testFiles{}
	for _, name := range slices.Sorted(maps.Keys(table)) {
		r := reflect.ValueOf(table[name])
		for i := range r.NumField() {
			field := func(name string) string { return r.Field(i).FieldByName(name).String() }
			if err := tests.check(cell{field("dir"), field("test"), field("reason")}); err != nil {
				t.Errorf("%s, %s: %v", name, r.Type().Field(i).Name, err)
			}
		}
	}
}

func TestWrongCellsAreFound(t *testing.T) {
	const here = "internal/test/reactions"
	absent := strings.Repeat("x", 3) // not a literal of this file
	for _, c := range []cell{{}, test(here, "TestEvery"), test(here, "TestWrongCellsAreFound/"+absent), test("nowhere", "TestEvery")} {
		if (testFiles{}).check(c) == nil {
			t.Errorf("%+v passes", c)
		}
	}
}

// testFiles caches the text of the test files by package.
type testFiles map[string][]string

// check looks for a cell's test. A case must be a string in the test's file.
func (all testFiles) check(c cell) error {
	if c.test == "" {
		if c.reason == "" {
			return errors.New("the cell is empty: name the test of the reaction, or the reason why there is none")
		}
		return nil
	}
	if all[c.dir] == nil {
		paths, err := filepath.Glob(filepath.Join("../../..", c.dir, "*_test.go"))
		if err != nil {
			return err
		}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			all[c.dir] = append(all[c.dir], string(text))
		}
	}
	function, name, hasCase := strings.Cut(c.test, "/")
	for _, text := range all[c.dir] {
		if strings.Contains(text, "\nfunc "+function+"(") && (!hasCase || strings.Contains(text, strconv.Quote(name))) {
			return nil
		}
	}
	return fmt.Errorf("%s has no test %s", c.dir, c.test)
}
