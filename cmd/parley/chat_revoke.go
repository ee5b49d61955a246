package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/e2ee"
)

// revoke revokes the device whose ID starts with prefix, or resumes its revocation.
func (s *chatSession) revoke(ctx context.Context, prefix string) error {
	if prefix == "" {
		return errors.New("usage: /revoke DEVICE; /devices lists the IDs")
	}
	devices, err := s.c.Devices(ctx)
	if err != nil {
		return err
	}
	ids := slices.Clone(s.revoking) // the server may no longer list them
	current := false
	for i := range devices {
		d := &devices[i]
		if !slices.Contains(ids, d.ID) {
			ids = append(ids, d.ID)
		}
		current = current || (d.Current && chatNamesDevice(prefix, d.ID))
	}
	ids = slices.DeleteFunc(ids, func(id parley.DeviceID) bool { return !chatNamesDevice(prefix, id) })
	switch {
	case len(ids) != 1:
		return fmt.Errorf("%d device IDs start with %s; exactly one must match", len(ids), prefix)
	case current && s.tty:
		which := "this device"
		if len(devices) == 1 {
			which = "this device, and your only one"
		}
		question := "That is " + which + ". /logout would send its messages and update its backup first. Revoke it anyway, and exit?"
		return s.ask(question, func() error { return s.revokeOnServer(ids[0]) })
	case current || s.keys == nil:
		return s.revokeOnServer(ids[0])
	}
	return s.revokeLost(ids[0])
}

func chatNamesDevice(prefix string, id parley.DeviceID) bool {
	if id.IsZero() {
		return prefix == chatNameless
	}
	return strings.HasPrefix(hex.EncodeToString(id[:]), strings.ToLower(prefix))
}

// revokeOnServer revokes a device, and changes no keys.
func (s *chatSession) revokeOnServer(id parley.DeviceID) error {
	ctx, cancel := context.WithTimeout(s.ctx, chatCallMax)
	defer cancel()
	if err := s.c.Revoke(ctx, id); err != nil {
		return err
	}
	s.printRevoked(id)
	return nil
}

// revokeLost revokes another device. If it was linked, that replaces the account key and the backup.
func (s *chatSession) revokeLost(id parley.DeviceID) error {
	err := s.start("/revoke", func(ctx context.Context) error {
		if err := s.keys.RequireCodeConfirmation(); err != nil {
			return err
		}
		code, err := s.keys.RevokeDevice(ctx, id)
		if errors.Is(err, parley.Unsupported) {
			err = s.c.Revoke(ctx, id)
		}
		if err == nil {
			s.printRevoked(id)
		}
		if code != "" {
			s.print("* the backup was replaced, because that device could add to it; keep the old code only if messages are missing here")
			s.printRecoveryCode(code)
			return s.keys.ConfirmRecoveryCode(ctx, code)
		}
		return err
	}, func() error {
		s.revoking = slices.DeleteFunc(s.revoking, func(other parley.DeviceID) bool { return other == id })
		a, err := s.keys.Account()
		switch {
		case a.UnfinishedImport:
			s.print(chatUnfinished)
		case a.State == e2ee.AccountUnlinked:
			s.print("* your backup is kept; use /restore or /link next, which replaces your account key if that device had it")
		}
		return err
	})
	if err == nil && !slices.Contains(s.revoking, id) {
		s.revoking = append(s.revoking, id)
	}
	return err
}

func (s *chatSession) printRevoked(id parley.DeviceID) {
	s.print("* device " + chatDeviceID(id) + ": shut out")
}

// saveAccountKey ends a session in which the account key may have been replaced. The recovery code must restore the new key.
func (s *chatSession) saveAccountKey() {
	if s.keys == nil || s.loggedOut {
		return
	}
	for _, id := range s.revoking {
		s.print("* revoking device " + chatDeviceID(id) + " is unfinished; check /devices and /account next time")
	}
	a, err := s.keys.Account()
	s.say(err)
	switch {
	case !a.CanLink || (!a.RenewBackup && !s.resetting && len(s.revoking) == 0):
	case a.Backup && !s.tryBackUp():
		s.print("* your backup may lack your new account key; start this device again, and use /backup")
	case !a.Backup && a.RenewBackup:
		s.print("* your backup lacks your new account key; start this device again, and use /backup on")
	}
}

// tryBackUp reports whether the backup was updated within the time limit of a command.
func (s *chatSession) tryBackUp() bool {
	ctx, cancel := context.WithTimeout(s.ctx, chatCallMax)
	defer cancel()
	return s.online && ctx.Err() == nil && s.keys.BackUp(ctx, nil) == nil
}
