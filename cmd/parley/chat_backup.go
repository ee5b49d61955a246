package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/parleychat/parley/client/e2ee"
)

// backup runs /backup, /backup on and /backup off.
func (s *chatSession) backup(argument string) error {
	switch argument {
	case "":
		return s.start("/backup", s.updateBackup, nil)
	case "on":
		question := "Store an encrypted backup on the server? It replaces the one that this device adds to, and its recovery code."
		return s.ask(question, func() error {
			return s.start("/backup on", s.enableBackup, nil)
		})
	case "off":
		return s.ask("Delete your backup from the server? Its recovery code then restores nothing.", func() error {
			return s.start("/backup off", s.keys.DisableBackup, func() error {
				s.print("* backup: deleted")
				return nil
			})
		})
	}
	return errors.New("usage: /backup [on|off]")
}

func (s *chatSession) updateBackup(ctx context.Context) error {
	queued := s.awaitOutbox(ctx)
	err := s.keys.BackUp(ctx, s.progress())
	if errors.Is(err, e2ee.ErrNoBackup) {
		return fmt.Errorf("%w; /backup on makes a new one", err)
	}
	if err != nil {
		return err
	}
	if queued == 0 {
		s.print("* backup: up to date")
	}
	s.printOmitted(queued)
	if a, _ := s.keys.Account(); a.UnfinishedImport {
		s.print(chatUnfinished)
	}
	return nil
}

func (s *chatSession) printOmitted(queued int) {
	if queued > 0 {
		s.print(fmt.Sprintf("* backup: written without the messages that are still unsent: %d", queued))
	}
}

func (s *chatSession) enableBackup(ctx context.Context) error {
	s.print("* writing the backup")
	queued := s.awaitOutbox(ctx)
	if err := s.keys.RequireCodeConfirmation(); err != nil {
		return err
	}
	code, err := s.keys.EnableBackup(ctx, s.progress())
	if err != nil {
		return err
	}
	s.printRecoveryCode(code)
	s.printOmitted(queued)
	return s.keys.ConfirmRecoveryCode(ctx, code)
}

func (s *chatSession) printRecoveryCode(code string) {
	s.printCode(chatRecoveryCode, code)
	s.print("* keep that code secret and safe: it is not shown again, and nothing else opens the backup")
}

func (s *chatSession) restore(code string) error {
	return s.start("/restore", func(ctx context.Context) error { return s.keys.Restore(ctx, code, s.progress()) }, func() error {
		s.print("* restored: your history is on this device")
		return s.renewBackup(s.printAccount)
	})
}

// renewBackup follows a restore or a link. It replaces a backup whose secret a revoked device had, and then runs then, if not nil.
func (s *chatSession) renewBackup(then func() error) error {
	a, err := s.keys.Account()
	switch {
	case err != nil:
		return err
	case a.RenewBackup:
		s.print("* a revoked device had access to your backup, so a new backup and recovery code replace it")
		return s.start("/backup on", s.enableBackup, then)
	case then != nil:
		return then()
	}
	return nil
}
