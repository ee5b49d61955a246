package migrate_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/parleychat/parley/clients/server/admin"
)

// exportWith has the users of its conversations, whose IDs and members are the keys, as in "group ann bob".
func exportWith(conversations map[string]string) tree {
	files := tree{}
	for id, messages := range conversations {
		kind, names, _ := strings.Cut(id, " ")
		var members []string
		for name := range strings.FieldsSeq(names) {
			members = append(members, fmt.Sprintf("%q", name))
			if user := fmt.Sprintf(`{"id":%q}`, name); !strings.Contains(files["e/users.jsonl"], user) {
				files["e/users.jsonl"] += user
			}
		}
		if kind == "group" { // it keeps its ID when it gains members
			id = members[0]
		}
		const format = `{"id":%q,"kind":%q,"messages":%[1]q,"members":[%[3]s]}`
		files["e/conversations.jsonl"] += fmt.Sprintf(format, id, kind, strings.Join(members, ","))
		files["e/"+id] = messages
	}
	return files
}

func (s *target) erase(t *testing.T, user string, messages bool) {
	admin.Must(s.api.EraseUser(t.Context(), user, admin.EraseUserQuery{Messages: messages}))
}

// TestOnlyErasedUsers has users who first write between an export and its load, and so before the time of a deleted message.
func TestOnlyErasedUsers(t *testing.T) {
	eachCase(t, map[string]func(*testing.T, *target){
		"group": testErasedInGroup, "direct": testErasedInDirect, "second": testSecondErasure,
	})
}

func testErasedInGroup(t *testing.T, to *target) {
	first := line(2, "a1", "a", "") + line(3, "a2", "secret", "")
	to.succeeds(t, "parley", exportWith(map[string]string{"group a1 a2": first}))
	to.erase(t, "a2", true)
	files := exportWith(map[string]string{"group a1 a2 a3 a4": line(1, "a4", "old", "") + first + line(4, "a3", "b", "")})
	contains(t, to.cli(t, "parley", files), "--erased-users a2;")
	to.succeeds(t, "parley", files, "--erased-users", "a2", "--skip-failed-messages")
	equal(t, to.list(t, "a3"), "group:a,,b,")
}

func testErasedInDirect(t *testing.T, to *target) {
	for i, first := range []string{line(1, "b1", "a", "") + line(2, "b2", "secret", ""), line(2, "b2", "secret", "")} {
		own := strings.NewReplacer("b1", fmt.Sprint("b1", i), "b2", fmt.Sprint("b2", i), "b0", fmt.Sprint("b0", i)).Replace
		all := map[string]string{own("direct b1 b2"): own(first)}
		to.succeeds(t, "parley", exportWith(all))
		to.erase(t, own("b2"), true)
		all[own("direct b1 b0")] = own(line(3, "b0", "b", ""))
		contains(t, to.cli(t, "parley", exportWith(all)), own("--erased-users b2;"))
		to.succeeds(t, "parley", exportWith(all), "--erased-users", own("b2"))
		equal(t, to.list(t, own("b0")), "direct:b,")
	}
}

func testSecondErasure(t *testing.T, to *target) {
	files := exportWith(map[string]string{"group c1 c2 c3": line(1, "c1", "a", "") + line(2, "c2", "b", "") + line(3, "c3", "secret", "")})
	to.succeeds(t, "parley", files)
	to.erase(t, "c2", true)
	to.erase(t, "c3", true)
	check(t, to.api.ImportUsers(t.Context(), admin.ImportUsersRequest{Users: []admin.NewUser{{User: "c3"}}}))
	contains(t, to.cli(t, "parley", files, "--erased-users", "c2"), "--erased-users c2,c3;")
	equal(t, to.list(t, "c1"), "group:a,,,")
}

func TestKeptMessageOfErasedUser(t *testing.T) {
	t.Parallel()
	to := start(t, 0)
	load := func(ofAnn, ofBob string, flags ...string) {
		sameTime := strings.Replace(line(2, "bob", "b", ofBob), `"id":2`, `"id":3`, 1)
		messages := line(1, "ann", "first", "") + line(2, "ann", "a", ofAnn) + sameTime
		to.succeeds(t, "parley", exportWith(map[string]string{"group ann bob": messages}), flags...)
	}
	load("", "")
	to.erase(t, "bob", false)
	load(isDeleted, "", "--erased-users", "bob")
	equal(t, to.list(t, "ann"), "group:first,,b,")
	load(isDeleted, isDeleted, "--erased-users", "bob")
	equal(t, to.list(t, "ann"), "group:first,,,")
}
