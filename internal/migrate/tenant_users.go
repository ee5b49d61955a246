package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// placeholder is the author of the messages that erased users have left. Nobody can sign in as it.
var placeholder = export.User{ID: "migration:erased", Name: "Deleted user", Service: true, UserState: export.UserState{Suspended: true}}

// exportedUsers describes the file of users.
type exportedUsers struct {
	accounts       export.Table[bool]
	first          []string // the accounts on the first page
	count          int
	hasPlaceholder bool
	leftOut        map[string]int64
}

func (u *exportedUsers) hasAll(accounts []string) bool {
	for _, account := range accounts {
		if u.accounts.Get(export.KeyOf(account)) == nil {
			return false
		}
	}
	return true
}

func (x *exporter) exportUsers(ctx context.Context) (*exportedUsers, error) {
	users := &exportedUsers{accounts: export.NewTable[bool](x.scratch), leftOut: map[string]int64{}}
	pictures := export.NewTable[bool](x.scratch)
	err := x.out.writeLines(usersFile, func(out *json.Encoder) error {
		for page, err := range x.api.ExportUsersPages(ctx, admin.ExportUsersQuery{Limit: listPageSize}) {
			if err != nil {
				return err
			}
			lines, err := x.userLines(ctx, page.Users)
			for i := 0; err == nil && i < len(lines); i++ {
				users.add(&page.Users[i], &lines[i])
				if f := lines[i].PictureFile; f != nil {
					pictures.Set(export.KeyOf(f.Path), new(true))
				}
				err = out.Encode(&lines[i])
			}
			if err != nil {
				return err
			}
			x.progress("users", uint64(users.count), 0)
		}
		return nil
	})
	if err := cmp.Or(err, x.scratch.Err()); err != nil {
		return nil, err
	}
	return users, x.out.keepOnly(picturesDir, func(file string) bool { return pictures.Get(export.KeyOf(picturesDir+"/"+file)) != nil })
}

func (u *exportedUsers) add(user *admin.ExportedUser, line *export.User) {
	u.accounts.Set(export.KeyOf(user.Account), new(true))
	if len(u.first) < listPageSize {
		u.first = append(u.first, user.Account)
	}
	u.count++
	u.hasPlaceholder = u.hasPlaceholder || user.User == placeholder.ID
	if user.Picture != "" && line.Picture == "" && line.PictureFile == nil {
		u.leftOut[missingPicture]++
	}
}

const missingPicture = "pictures that the server no longer has"

// userLines also copies the users' pictures.
func (x *exporter) userLines(ctx context.Context, users []admin.ExportedUser) ([]export.User, error) {
	lines := make([]export.User, len(users))
	return lines, inParallel(ctx, exportWorkers, func(ctx context.Context, start func(func() error)) error {
		for i := range users {
			lines[i] = userLine(&users[i])
			media, uploaded := strings.CutPrefix(users[i].Picture, uploadedPicture)
			if !uploaded {
				continue
			}
			lines[i].Picture = ""
			start(func() (err error) {
				lines[i].PictureFile, err = x.copyPicture(ctx, picturesDir, media, func(media string) (admin.Ticket, error) {
					return x.api.AdminDownloadPicture(ctx, media)
				})
				return err
			})
		}
		return nil
	})
}

// copyPicture returns nil if the server has no such upload. A reference is any text that a user has chosen.
func (x *exporter) copyPicture(ctx context.Context, dir, media string, ask func(string) (admin.Ticket, error)) (*export.File, error) {
	if !isID(media) {
		return nil, nil
	}
	name, err := x.copyFile(ctx, dir, media, ask)
	if name == "" {
		return nil, err
	}
	return &export.File{Path: name}, nil
}

func userLine(u *admin.ExportedUser) export.User {
	line := export.User{ID: u.User, Name: u.Name, Picture: u.Picture, Metadata: jsonOf(u.Metadata), Service: u.Service}
	line.HideReads, line.Blocked = u.HideReads, u.Blocked
	if u.LastSeenTo != "shared" {
		line.LastSeenTo = u.LastSeenTo
	}
	if s := u.Suspension; s != nil {
		line.Suspended, line.SuspendedUntil, line.SuspensionReason = true, s.Until, s.Reason
	}
	return line
}

// jsonOf is the reverse of objectOf.
func jsonOf(object admin.Object) json.RawMessage {
	if len(object) == 0 {
		return nil
	}
	text, _ := export.Marshal(object) // it was decoded from JSON
	return text
}
