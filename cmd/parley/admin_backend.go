package main

import (
	"net/http"
	"net/url"

	"github.com/spf13/cobra"
)

// conversationFilters are the flags of "admin conversations", and their query parameters.
var conversationFilters = []struct {
	flag, parameter, usage string
	list                   bool
}{
	{"external-id", "external_id", "list only the conversation that was created with this external `ID`", false},
	{"member", "member", "list only conversations with this `user` as a member; can be repeated", true},
	{"kind", "kind", "list only conversations of this `kind`: direct, group or channel", false},
	{"metadata", "metadata", "list only conversations whose metadata has this `key:value`; can be repeated", true},
	{"last-message-not-from", "last_message_not_from", "omit conversations whose last message is from this `user`; can be repeated", true},
	{"order", "order", "`order` of the list: activity, for the most recently active first " +
		"(default: activity with a filter, otherwise arbitrary)", false},
}

func (o *operator) conversationsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "conversations", Short: "List conversations, as JSON Lines", Args: exactly(0, "no arguments"),
		Long: "List the conversations that pass all filters, most recently active first. Without a flag, list all in an arbitrary order.",
		Example: `  parley admin conversations
  parley admin conversations --metadata status:open --last-message-not-from support
  parley admin conversations --external-id order-17 | jq -r .id`,
	}
	values := make([][]string, len(conversationFilters))
	for i, f := range conversationFilters {
		if f.list {
			cmd.Flags().StringArrayVar(&values[i], f.flag, nil, f.usage)
		} else {
			values[i] = []string{""}
			cmd.Flags().StringVar(&values[i][0], f.flag, "", f.usage)
		}
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		query := url.Values{}
		for i, f := range conversationFilters {
			if !cmd.Flags().Changed(f.flag) {
				continue
			}
			for _, v := range values[i] {
				if v == "" { // an unset shell variable must not select every conversation
					return usagef("--%s is empty", f.flag)
				}
				query.Add(f.parameter, v)
			}
		}
		return o.printAll(cmd.Context(), "/conversations", query)
	}
	return cmd
}

func (o *operator) profileCommand() *cobra.Command {
	var metadata string
	texts := map[string]*string{}
	cmd := &cobra.Command{
		Use: "profile USER", Short: "Set a user's display name, picture or metadata", Args: exactly(1, "a user name"),
		Long:    "Change what the flags name, and leave the rest. A user who has not signed in yet is created.",
		Example: `  parley admin profile ann --name "Ann Lee" --metadata '{"plan": "pro"}'`,
		RunE: func(cmd *cobra.Command, args []string) error {
			user := map[string]any{}
			for name, text := range texts {
				if cmd.Flags().Changed(name) {
					user[name] = *text
				}
			}
			if err := setMetadata(cmd, user, metadata); err != nil {
				return err
			}
			if len(user) == 0 {
				return usagef("nothing to change; see %q", cmd.CommandPath()+" --help")
			}
			user["user"] = args[0]
			return o.call(cmd.Context(), http.MethodPost, "/users", map[string]any{"users": []any{user}}, "")
		},
	}
	texts["name"] = cmd.Flags().String("name", "", "new display name of the user; '' removes it")
	texts["picture"] = cmd.Flags().String("picture", "", "`URL` of the user's new picture; '' removes it")
	cmd.Flags().StringVar(&metadata, "metadata", "", "`JSON` object that replaces the user's metadata; {} removes it")
	return cmd
}
