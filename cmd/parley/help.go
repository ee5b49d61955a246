package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/base/config"
)

// Titles of the flag groups of the server commands.
const (
	groupGeneral    = "General"
	groupNetwork    = "Network"
	groupCluster    = "Cluster"
	groupAuth       = "Authentication"
	groupBrand      = "Branding"
	groupMessages   = "Message"
	groupMedia      = "Attachment"
	groupStorage    = "Storage"
	groupMemory     = "Memory"
	groupArchive    = "Archive"
	groupBackup     = "Backup"
	groupPresence   = "Redis"
	groupEvents     = "Event"
	groupKafka      = "Kafka"
	groupPush       = "Notification"
	groupMonitoring = "Monitoring"
)

// groupOrder is the order of the groups in help. Flags without a group come last.
var groupOrder = []string{
	groupGeneral, groupNetwork, groupCluster, groupAuth, groupBrand, groupMessages, groupMedia,
	groupStorage, groupMemory, groupArchive, groupBackup, groupPresence, groupEvents, groupKafka, groupPush, groupMonitoring, "",
}

const (
	groupAnnotation = "group"
	helpWidth       = 100
)

// group puts every flag that has no group yet into the given one.
func group(flags *pflag.FlagSet, title string) {
	flags.VisitAll(func(f *pflag.Flag) {
		if groupOf(f) == "" {
			_ = flags.SetAnnotation(f.Name, groupAnnotation, []string{title}) // the flag exists
		}
	})
}

func groupOf(f *pflag.Flag) string { return strings.Join(f.Annotations[groupAnnotation], "") }

// flagGroup is the flags under one heading.
type flagGroup struct {
	title string
	flags *pflag.FlagSet
}

// flagGroups splits flags into their groups, omitting empty ones.
func flagGroups(flags *pflag.FlagSet) []flagGroup {
	var groups []flagGroup
	for _, title := range groupOrder {
		members := pflag.NewFlagSet(title, pflag.ContinueOnError)
		flags.VisitAll(func(f *pflag.Flag) {
			if groupOf(f) == title {
				members.AddFlag(config.ForHelp(f))
			}
		})
		if members.HasAvailableFlags() {
			groups = append(groups, flagGroup{title, members})
		}
	}
	return groups
}

func flagHelp(flags *pflag.FlagSet) string {
	var sections []string
	for i, g := range flagGroups(flags) {
		heading := "Flags:"
		if g.title != "" {
			heading = g.title + " flags:"
		} else if i > 0 {
			heading = "Other flags:"
		}
		sections = append(sections, heading+"\n"+g.flags.FlagUsagesWrapped(helpWidth))
	}
	return strings.Join(sections, "\n")
}

// printUsage prints Cobra's standard usage text, with the command's flags in groups.
func printUsage(cmd *cobra.Command, standard func(*cobra.Command) error) error {
	var text strings.Builder
	out := cmd.OutOrStderr()
	cmd.SetOut(&text)
	defer cmd.SetOut(out)
	if err := standard(cmd); err != nil {
		return err
	}
	ungrouped := "\nFlags:\n" + strings.TrimRight(cmd.LocalFlags().FlagUsages(), " \n")
	grouped := "\n" + strings.TrimSpace(flagHelp(cmd.LocalFlags()))
	_, err := fmt.Fprint(out, strings.Replace(text.String(), ungrouped, grouped, 1))
	return err
}

// setUpHelp makes root and its subcommands list flags in groups and explain flag errors.
func setUpHelp(root *cobra.Command) {
	// A usage template would link text/template, whose use of reflection stops the linker from dropping unused methods.
	standard := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error { return printUsage(cmd, standard) })
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if e, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
			if secret, ok := errors.AsType[config.SecretError](err); ok {
				return usagef("invalid value for --%s: %s", e.GetFlag().Name, secret)
			}
			return usagef("invalid value %q for --%s: %s", e.GetValue(), e.GetFlag().Name, config.Expected(e.GetFlag(), e.Unwrap()))
		}
		if e, ok := errors.AsType[*pflag.NotExistError](err); ok && e.GetSpecifiedShortnames() == "" {
			return usagef("%w; the nearest valid flag is --%s", err, config.Nearest(cmd.Flags(), e.GetSpecifiedName()))
		}
		return usagef("%w; see %q", err, cmd.CommandPath()+" --help")
	})
}

// addCommands adds commands to root under one heading.
func addCommands(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	for _, cmd := range commands {
		cmd.GroupID = title
	}
	root.AddCommand(commands...)
}

// usagef returns an error that makes the program exit with status 2.
func usagef(format string, args ...any) error {
	return fmt.Errorf("%w: %w", errUsage, fmt.Errorf(format, args...))
}
