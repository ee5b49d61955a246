package node

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestReportKeepsWhatTheReporterSaw(t *testing.T) {
	t.Parallel()
	inModerationWorlds(t, func(t *testing.T, w *moderationWorld) {
		eve, bob := w.token("eve"), w.token("bob")
		w.must(bob, "GET /profile", "")
		var group string
		write := func(seq int, versions string) {
			route := "POST " + group + "/messages"
			for text := range strings.FieldsSeq(versions) {
				w.must(eve, route, fmt.Sprintf(`{"text":%q}`, text))
				route = fmt.Sprint("PATCH ", group, "/messages/", seq)
			}
		}
		for i, c := range []struct {
			name   string
			act    func()
			report []uint64
			want   string
		}{
			{"title", func() {}, []uint64{1}, "title:rude[]"},
			{"new title", func() { w.must(eve, "PATCH "+group, `{"title":"worse"}`) }, []uint64{1, 2}, "title:rude[]title:worse[]"},
			{"other system message", func() { w.must(eve, "PATCH "+group, `{"description":"d"}`) }, []uint64{2}, ""},
			{"edits", func() { write(2, "hi abuse hi nice") }, []uint64{2, 2}, "nice[hi abuse]nice[hi abuse]"},
			{"edited back", func() { write(2, "nice abuse nice") }, []uint64{2}, "nice[abuse]"},
			{
				"more versions than fit", func() { write(2, "a b c d e"); write(3, "x y") },
				append(slices.Repeat([]uint64{1}, 15), 2, 3), strings.Repeat("title:rude[]", 15) + "e[a d]y[x]",
			},
			{"caption of a long body", func() {
				body := func(caption string) string {
					const format = `{"padding":"%9000d","caption":%q,"files":[{"kind":"image","name":"p.gif"}]}`
					return base64.StdEncoding.EncodeToString(fmt.Appendf(nil, format, 0, caption))
				}
				file := w.upload(eve, group, "photo")
				w.must(eve, "POST "+group+"/messages", fmt.Sprintf(`{"kind":"image","data":%q,"media":[%q]}`, body("abuse"), file))
				w.must(eve, "PATCH "+group+"/messages/2", fmt.Sprintf(`{"data":%q}`, body("nice")))
			}, []uint64{2}, "p.gif:nice[abuse]"},
			{"open reply", func() {
				w.must(w.key, "POST /admin"+group+"/replies", `{"from":"eve"}`)
				w.must(w.key, "POST /admin"+group+"/replies/2/append", `{"offset":0,"text":"live"}`)
			}, []uint64{2}, "live[]"},
		} {
			group = "/conversations/" + w.must(eve, "POST /conversations", `{"kind":"group","title":"rude","members":["bob"]}`)
			c.act()
			w.must(bob, "POST "+group+"/reports", `{"messages":`+strings.ReplaceAll(fmt.Sprint(c.report), " ", ",")+"}")
			var list rest.Reports
			w.read(w.key, fmt.Sprint("GET /admin/reports?after=", i), &list)
			if r := list.Reports[0]; describeCopies(r.Copies) != c.want || !slices.Equal(r.Messages, c.report) {
				t.Errorf("%s: messages %v have the copies %q, want %q", c.name, r.Messages, describeCopies(r.Copies), c.want)
			}
		}
		w.must(w.key, "DELETE /admin/users/eve?messages=true", "")
		testenv.Eventually(t, "the erasure of the copies", func() bool {
			var list rest.Reports
			w.read(w.key, "GET /admin/reports", &list)
			return !slices.ContainsFunc(list.Reports, func(r rest.Report) bool { return len(r.Copies) > 0 })
		})
	})
}

func describeCopies(copies []rest.Copy) string {
	var out strings.Builder
	for i := range copies {
		c := &copies[i]
		if c.Title {
			out.WriteString("title:")
		}
		for _, f := range c.Files {
			out.WriteString(f.Name + ":")
		}
		var earlier []string
		for _, v := range c.Earlier {
			earlier = append(earlier, v.Text+v.Caption)
		}
		fmt.Fprint(&out, c.Text, c.Caption, earlier)
	}
	return out.String()
}
