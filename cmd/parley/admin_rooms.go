package main

import (
	"net/http"
	"time"

	"github.com/spf13/cobra"
)

func (o *operator) banCommand() *cobra.Command {
	var duration time.Duration
	var deleteMessages bool
	cmd := &cobra.Command{
		Use: "ban CONVERSATION USER", Short: "Remove a user from a conversation and keep them from rejoining",
		Args:    exactly(2, "a conversation ID and a user name"),
		Example: `  parley admin ban "$CONVERSATION" bob --for 24h --delete-messages`,
		RunE: func(cmd *cobra.Command, args []string) error {
			terms := map[string]any{}
			if cmd.Flags().Changed("for") {
				if err := positive("for", duration); err != nil {
					return err
				}
				terms["until"] = time.Now().Add(duration)
			}
			if deleteMessages {
				terms["delete_messages"] = true
			}
			return o.call(cmd.Context(), http.MethodPut, adminPath("/conversations/%s/bans/%s", args...), terms, "")
		},
	}
	cmd.Flags().DurationVar(&duration, "for", 0, "lift the ban after this `duration` (default: never)")
	cmd.Flags().BoolVar(&deleteMessages, "delete-messages", false, "also delete the user's messages of the last 24 hours")
	return cmd
}

func (o *operator) controlsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "controls CONVERSATION", Short: "Freeze a conversation, or set its slow mode or a room's limits",
		Long: "Change the controls that the flags name. The others stay as they are.", Args: exactly(1, "a conversation ID"),
		Example: `  parley admin controls external:match-17 --max-length 200 --slow-mode 3s
  parley admin controls external:match-17 --pause-newcomers 5m
  parley admin controls external:match-17 --public=false`,
	}
	flags := cmd.Flags()
	frozen := flags.Bool("frozen", false, "make the conversation read-only; --frozen=false lifts that")
	public := flags.Bool("public", false, "let any user follow the channel and read its history; --public=false ends that")
	maxLength := flags.Int("max-length", 0, "most `characters` in a text of a channel's follower; 0 ends the limit")
	slowMode := flags.Duration("slow-mode", 0, "time between two messages of a member; 0 ends slow mode")
	pause := flags.Duration("pause-newcomers", 0, "let only followers write who first joined more than this `duration` ago; 0 lets all")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *slowMode%time.Second != 0 {
			return usagef("invalid value %q for --slow-mode: expected whole seconds", *slowMode)
		}
		joinedBefore := time.Unix(0, 0)
		if *pause != 0 {
			if err := positive("pause-newcomers", *pause); err != nil {
				return err
			}
			joinedBefore = time.Now().Add(-*pause)
		}
		body := map[string]any{}
		set := func(flag, field string, value any) {
			if flags.Changed(flag) {
				body[field] = value
			}
		}
		set("frozen", "frozen", *frozen)
		set("public", "public", *public)
		set("max-length", "max_length", *maxLength)
		set("slow-mode", "slow_mode", int64(*slowMode/time.Second))
		set("pause-newcomers", "joined_before", joinedBefore.UTC())
		if len(body) == 0 {
			return usagef("nothing to change; see %q", cmd.CommandPath()+" --help")
		}
		return o.call(cmd.Context(), http.MethodPatch, adminPath("/conversations/%s/controls", args...), body, "")
	}
	return cmd
}
