package e2eetest

import (
	"bytes"
	"crypto/rand"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/wire"
)

const ageHeader = "age-encryption.org/v1\n"

// leaveArchives has a device write a backup, and an archive for a link that is never completed. It checks that
// the age command finds the markers in the backup, and returns the secrets in the codes as further markers.
func (d *deployment) leaveArchives(v *device, markers []marker) []marker {
	var recovery, link string
	v.do(&recovery, "encryption.enableBackup")
	fresh := d.signIn(v.user + " go")[0]
	fresh.do(&link, "encryption.linkCode")
	fresh.stop()
	v.do(nil, "encryption.link", link)

	identity, file := recovery[strings.Index(recovery, "AGE-SECRET-KEY-1"):], filepath.Join(d.t.TempDir(), "identity")
	must(d.t, os.WriteFile(file, []byte(identity+"\n"), 0o600))
	var plain haystack
	o, linkFiles := d.observe(v.user), 0
	for _, f := range o.call(&wire.Request{ListUserFiles: &wire.ListUserFiles{}}).UserFiles.Files {
		var data bytes.Buffer
		ticket := o.call(&wire.Request{GetUserFile: &wire.GetUserFile{Name: f.Name}}).Ticket
		must(d.t, server.Request(d.t.Context(), server.Web, http.MethodGet, d.nodes[0].URL()+ticket.Url, "", "", &data))
		must(d.t, unless(strings.HasPrefix(data.String(), ageHeader), "%s of %s is no age file", f.Name, v.name))
		if strings.HasPrefix(f.Name, "link/") {
			linkFiles++
			continue
		}
		age := exec.Command("age", "--decrypt", "--identity", file)
		age.Stdin = &data
		out, err := server.Output(age)
		must(d.t, err)
		plain.add([]byte(out))
	}
	must(d.t, unless(linkFiles >= 2, "the link of %s has left %d files", v.name, linkFiles))
	for _, m := range markers {
		if want := m.encrypted && m.field != "attachment"; plain.contains(m.text) != want { // it has only the key of an attachment
			d.t.Errorf("the backup of %s has the %s from %s: %v, want %v", v.name, m.field, m.by, !want, want)
		}
	}
	return []marker{
		{identity, "recovery identity", v.platform, true},
		{strings.Split(recovery, "-")[2], "recovery secret", v.platform, true},
		{strings.Split(link, "-")[2], "link code", v.platform, true},
	}
}

// resendMarkers has each author resend a marker to a user who had no device when it was sent.
func (d *deployment) resendMarkers(authors []*device) (markers []marker) {
	d.observe("dan")
	c := authors[0].create(true, authors[1].user, "dan")
	for _, v := range authors {
		markers = append(markers, marker{rand.Text(), "resent text", v.platform, true})
		v.say(c, markers[len(markers)-1].text)
	}
	dan := d.signIn("dan go")[0]
	for i, v := range authors {
		await(d.t, func() error {
			asked := slices.ContainsFunc(v.resendRequests(c), func(r resendRequest) bool { return r.User == "dan" })
			return unless(asked, "%s has no request", v.name)
		})
		v.do(nil, "encryption.approveResend", c, "dan")
		dan.awaitText(c, markers[i].text)
	}
	dan.stop()
	return markers
}
