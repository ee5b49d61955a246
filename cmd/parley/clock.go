package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/node"
)

func clockCommand() *cobra.Command {
	data := ""
	cmd := &cobra.Command{
		Use:   "clock",
		Short: "Recover from a wrong clock",
		Long: `Recover a running server from a wrong clock. Its log and /healthz say which command is needed.
Run these commands on the server's machine, as its user.`,
		Example: `  parley clock confirm --data /var/lib/parley`,
		Args:    exactly(0, "confirm or repair"),
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.PersistentFlags().StringVar(&data, "data", "data", "data `directory` of the server")
	cmd.AddCommand(clockConfirmCommand(&data), clockRepairCommand(&data))
	return cmd
}

func clockConfirmCommand(data *string) *cobra.Command {
	return &cobra.Command{
		Use:   "confirm",
		Short: "Accept a jump of the clock, so that expiry and retention follow it",
		Long: `Accept a jump of the clock. Check the machine's time first: everything that has expired by
it is deleted permanently. In a cluster, run this on each node that reports the jump.`,
		Args: exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			jump, err := node.ConfirmClock(cmd.Context(), *data)
			if err != nil {
				return err
			}
			text := "the server has seen no jump; nothing changed"
			if jump != 0 {
				text = fmt.Sprintf("accepted a jump of %v", jump.Round(time.Second))
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), text)
			return err
		},
	}
}

func clockRepairCommand(data *string) *cobra.Command {
	return &cobra.Command{
		Use:   "repair",
		Short: "Set the store's time back after a wrong clock has put it in the future",
		Long: `Set the store's time back to the clock, so that new messages get true timestamps again. Correct
the clock first. Messages from the future keep their timestamps, and expire as if they were sent now.
Every device syncs in full once. In a cluster, run this on any one node. It is safe to repeat.`,
		Args: exactly(0, "no arguments"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			by, err := node.RepairClock(cmd.Context(), *data)
			if err != nil {
				return err
			}
			text := "the store's time is not in the future"
			if by != 0 {
				text = fmt.Sprintf("set the store's time back by %v; make a new backup now", by.Round(time.Second))
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), text)
			return err
		},
	}
}

// clockNotes describes a node's clock for parley cluster status.
func clockNotes(s clock.Status) (notes []string) {
	if s.Far() {
		notes = append(notes, fmt.Sprintf("cannot lead: its clock differs from the majority's by %v", s.Offset.Round(time.Second)))
	}
	if s.NoMajority {
		notes = append(notes, "no majority of clocks agrees: expiry is paused")
	}
	if s.Jump != 0 {
		notes = append(notes, fmt.Sprintf("the cluster's time has jumped by %v: see parley clock confirm", s.Jump.Round(time.Second)))
	}
	return notes
}
