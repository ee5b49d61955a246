package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/client/e2ee"
)

// account runs a command about the user's identity or history.
func (s *chatSession) account(ctx context.Context, command, argument string) error {
	if err := s.idle(); err != nil {
		return err
	}
	switch {
	case command == "/logout":
		return s.logOut(argument)
	case s.keys == nil:
		return errNoKeyStore
	case command == "/link" && argument == "":
		return s.awaitLink(ctx)
	case command == "/link":
		return s.readCode(&chatCode{chatCodeKind: chatLinkCode, use: s.link}, argument)
	case command == "/restore":
		return s.readCode(&chatCode{chatCodeKind: chatRecoveryCode, use: s.restore}, argument)
	case command == "/backup":
		return s.backup(argument)
	case argument != "":
		return fmt.Errorf("usage: %s, without arguments", command)
	case command == "/reset-identity":
		return s.resetIdentity()
	}
	if err := s.awaitServer(ctx); err != nil {
		return err
	}
	return s.printAccount()
}

// accountError words an error of an account command for the terminal, and fails a script with it.
func (s *chatSession) accountError(err error) error {
	switch {
	case err == nil || errors.Is(err, errQuit):
		return err
	case errors.Is(err, e2ee.ErrNotLinked):
		err = errors.New("this device does not have your account key; get it with /link or /restore, or use /reset-identity")
	case errors.Is(err, e2ee.ErrCodeUsed):
		err = errors.New("the link code was already used; /link on the new device shows another")
	case errors.Is(err, e2ee.ErrUnfinishedImport):
		err = errors.New("this device has not read all of your backup; repeat /restore or /link first, or delete the backup with /backup off")
	case errors.Is(err, e2ee.ErrBackupMissing):
		err = errors.New("not logged out, because your backup is missing, or its code is unconfirmed; use /backup on first, or /logout force")
	case errors.Is(err, e2ee.ErrUntrustedLink):
		err = errors.New("nothing was imported, because the history did not come from a device with your account key; /link shows a new code")
	case errors.Is(err, e2ee.ErrUnconfirmedLink):
		err = errors.New("nothing was imported, because the number was not confirmed; /link shows a new code")
	case errors.Is(err, parley.OverQuota): // the server's message says which quota
		err = errors.New(strings.Replace(err.Error(), "client: refused: "+parley.OverQuota.String(), "over quota", 1))
	case errors.Is(err, context.DeadlineExceeded):
		err = errors.New("the server did not answer in time; try again when it is reachable")
	case strings.Contains(err.Error(), "e2ee: "):
		err = errors.New(strings.ReplaceAll(err.Error(), "e2ee: ", ""))
	}
	return s.fail(err)
}

// chatUnlinked is the state of a device that the user's account key has not signed.
const chatUnlinked = "* this device is not linked: it lacks your encrypted history, and contacts see it as unverified; " +
	"use /link or /restore"

// chatOutdated is that state on a device that has already restored the backup, or was linked before.
const chatOutdated = "* this device is not linked, because your account key was replaced, and it only has an earlier one; " +
	"contacts see it as unverified. Use /link with a linked device, or /restore with a newer recovery code. " +
	"Without either, use /reset-identity"

const chatUnfinished = "* a restore or link is unfinished, so this device lacks part of your history; repeat /restore or /link"

// chatWhyUnlinked returns the line about a device that is not linked.
func chatWhyUnlinked(a e2ee.Account) string {
	if a.Backup && !a.UnfinishedImport {
		return chatOutdated
	}
	return chatUnlinked
}

const chatUnconfirmed = "* your latest recovery code may not have been shown; /backup on prints a new one"

// chatRenewBackup is left to the user, because the old code stops working, and nobody may be there to save the new one.
const chatRenewBackup = "* a revoked device had access to your backup; /backup on replaces it, and prints a new recovery code"

func (s *chatSession) printAccount() error {
	a, err := s.keys.Account()
	switch {
	case err != nil:
		return err
	case a.State == e2ee.AccountNone:
		return errors.New("the server does not support linked devices; upgrade it")
	case a.State == e2ee.AccountUnlinked:
		s.print(chatWhyUnlinked(a))
		if !a.Backup {
			s.print("* if you have lost a device, find it with /devices and /revoke it, before or after /restore")
		}
	case a.CanLink:
		s.print("* this device is linked, and can link others")
	default:
		s.print("* this device is linked; use /link again before it links others")
	}
	if a.Backup {
		s.print("* backup: on")
	} else {
		s.print("* backup: off on this device")
	}
	if a.UnfinishedImport {
		s.print(chatUnfinished)
	}
	if a.BackupStopped {
		s.print("* another device has turned off or replaced the backup")
	}
	if a.UnconfirmedCode {
		s.print(chatUnconfirmed)
	}
	if a.RenewBackup {
		s.print(chatRenewBackup)
	}
	return nil
}

// showAccountChange says once that this device is not linked, or that the backup needs a new recovery code.
func (s *chatSession) showAccountChange() {
	if s.keys == nil || s.loggedOut {
		return
	}
	a, err := s.keys.Account()
	s.say(err)
	unlinked := a.State == e2ee.AccountUnlinked
	if unlinked && !s.unlinked {
		s.print(chatWhyUnlinked(a))
	}
	s.unlinked = unlinked
	if s.job != nil {
		return // it may be renewing the backup itself
	}
	if a.RenewBackup && !s.renewing {
		s.print(chatRenewBackup)
	} else if a.UnconfirmedCode && !s.renewing {
		s.print(chatUnconfirmed)
	}
	s.renewing = a.RenewBackup || a.UnconfirmedCode
}

// awaitKeys keeps a short script running until others can write to its device.
func (s *chatSession) awaitKeys() {
	if s.keys == nil || s.tty || (!s.newKeys && !s.online) {
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, s.wait)
	defer cancel()
	if err := s.keys.WaitPublished(ctx); err != nil && s.ctx.Err() == nil {
		s.say(fmt.Errorf("this device's keys are not published yet: %w", err))
	}
}

func (s *chatSession) resetIdentity() error {
	question := "Make a new identity? Your contacts get a notice and a new safety number, and your other devices must be linked again."
	return s.ask(question, func() error {
		s.resetting = true
		return s.start("/reset-identity", s.keys.ResetIdentity, func() error {
			s.resetting = false
			s.print("* you have a new identity")
			return s.printAccount()
		})
	})
}

func (s *chatSession) logOut(argument string) error {
	force := argument == "force"
	if argument != "" && !force {
		return errors.New("usage: /logout [force]")
	}
	var a e2ee.Account
	question := "Log out, and remove this device from the server?"
	if s.keys != nil {
		var err error
		a, err = s.keys.Account()
		if err != nil {
			return err
		}
		question = "Log out, and delete this device's keys and messages? It has no backup: encrypted messages that no other device has are lost."
	}
	if a.Backup {
		question = "Log out, and delete this device's keys and messages? You need your recovery code, or a linked device, to get them back."
	}
	return s.ask(question, func() error {
		if !a.Backup || force {
			return s.withdraw(force)
		}
		// LogOut backs up too, but without progress, and within a time limit here.
		return s.start("/logout", func(ctx context.Context) error {
			err := s.keys.BackUp(ctx, s.progress())
			if errors.Is(err, e2ee.ErrNoBackup) {
				return e2ee.ErrBackupMissing
			}
			if err != nil {
				return fmt.Errorf("not logged out, because the backup failed: %w; /logout force skips it", err)
			}
			return nil
		}, func() error { return s.withdraw(false) })
	})
}

// withdraw logs out, and ends the session.
func (s *chatSession) withdraw(force bool) error {
	ctx, cancel := context.WithTimeout(s.ctx, chatCallMax)
	defer cancel()
	err := s.c.LogOut(ctx, client.LogOutOptions{Force: force})
	if unsent, ok := errors.AsType[*client.UnsentError](err); ok {
		for _, d := range unsent.Drafts {
			s.print(fmt.Sprintf("[%s] unsent: %s", s.name(d.Conversation), d.Body))
		}
		return fmt.Errorf("not logged out, because messages are unsent: %d; /logout force discards them", len(unsent.Drafts))
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return errors.New("not logged out, because the server did not answer; /logout force deletes this device's data without it")
	}
	if err != nil {
		return err
	}
	s.loggedOut = true
	s.print("* logged out")
	return errQuit
}
