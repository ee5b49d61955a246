package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// manageCommands list users and conversations, and change conversations, members and devices.
func (o *operator) manageCommands() []*cobra.Command {
	const conversationAndUser = "a conversation ID and a user name"
	return []*cobra.Command{
		o.usersCommand(), o.profileCommand(), o.conversationsCommand(), o.createCommand(),
		o.updateCommand(), o.addCommand(), o.roleCommand(), o.revokeCommand(),
		o.pathCommand("remove CONVERSATION USER", "Remove a member from a conversation",
			conversationAndUser, http.MethodDelete, "/conversations/%s/members/%s"),
		o.banCommand(), o.controlsCommand(),
		o.pathCommand("unban CONVERSATION USER", "Allow a banned user to join a conversation again",
			conversationAndUser, http.MethodDelete, "/conversations/%s/bans/%s"),
		o.pathCommand("bans CONVERSATION", "List the users who are banned from a conversation",
			"a conversation ID", http.MethodGet, "/conversations/%s/bans"),
		o.suspendCommand(),
		o.holdCommand(),
		o.pathCommand("reinstate USER", "End the suspension of a user", "a user name", http.MethodDelete, "/users/%s/suspension"),
		o.pathCommand("delete-conversation CONVERSATION", "Delete a conversation with its messages and attachments, permanently",
			"a conversation ID", http.MethodDelete, "/conversations/%s"),
	}
}

// adminPath fills the %s verbs of a path with escaped arguments.
func adminPath(format string, args ...string) string {
	escaped := make([]any, len(args))
	for i, arg := range args {
		escaped[i] = url.PathEscape(arg)
	}
	return fmt.Sprintf(format, escaped...)
}

// pathCommand is a command whose arguments all go into the path of one request.
func (o *operator) pathCommand(use, short, want, method, path string) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: exactly(strings.Count(path, "%s"), want),
		Example: "  parley admin " + strings.NewReplacer("CONVERSATION", `"$CONVERSATION"`, "USER", "bob").Replace(use),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.call(cmd.Context(), method, adminPath(path, args...), nil, "")
		},
	}
}

func (o *operator) usersCommand() *cobra.Command {
	return &cobra.Command{
		Use: "users", Short: "List all users, as JSON Lines", Args: exactly(0, "no arguments"),
		Example: `  parley admin users | jq -r .user`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return o.printAll(cmd.Context(), "/users", url.Values{})
		},
	}
}

// printAll follows the cursors of a list, and prints each item on its own line.
func (o *operator) printAll(ctx context.Context, path string, query url.Values) error {
	for {
		var page struct {
			Users, Conversations, Reports []json.RawMessage
			Cursor                        string
		}
		if err := o.fetch(ctx, http.MethodGet, path+"?"+query.Encode(), nil, "", &page); err != nil {
			return err
		}
		for _, item := range slices.Concat(page.Users, page.Conversations, page.Reports) {
			if _, err := fmt.Fprintf(o.out, "%s\n", item); err != nil {
				return err
			}
		}
		if page.Cursor == "" {
			return nil
		}
		query.Set("cursor", page.Cursor)
	}
}

// setMetadata adds the value of --metadata to a request body, if the flag is set.
func setMetadata(cmd *cobra.Command, body map[string]any, text string) error {
	if !cmd.Flags().Changed("metadata") {
		return nil
	}
	var object map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &object) != nil || object == nil {
		return usagef(`invalid value %q for --metadata: expected a JSON object, such as '{"order": 17}'`, text)
	}
	body["metadata"] = json.RawMessage(text)
	return nil
}

func (o *operator) createCommand() *cobra.Command {
	var owner, title, externalID, metadata string
	var members []string
	var channel, room, openHistory bool
	cmd := &cobra.Command{
		Use: "create --as USER", Short: "Create a group, channel or room", Args: exactly(0, "no arguments"),
		Long: `Create a group or channel on behalf of its owner, and print it. A room needs
no owner: without --as, the backend owns it.

With --external-id, repeating the command prints the same conversation instead of
creating another.`,
		Example: `  parley admin create --as shop --title "Order 17" --members ann,bob --external-id order-17
  parley admin create --as shop --title News --channel
  parley admin create --room --title "Cup final" --external-id match-17`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if owner == "" && !room {
				return usagef("--as is required: name the user who owns the conversation")
			}
			body := map[string]any{"kind": "group", "title": title}
			if owner != "" {
				body["as"] = owner
			}
			if room {
				body["controls"] = map[string]any{"public": true, "permissions": map[string]string{"send": "member", "delete": "member"}}
			}
			if channel || room {
				body["kind"] = "channel"
			}
			if openHistory {
				body["open_history"] = true
			}
			if len(members) > 0 {
				body["members"] = members
			}
			if err := setMetadata(cmd, body, metadata); err != nil {
				return err
			}
			key := rand.Text()
			if externalID != "" {
				body["external_id"], key = externalID, ""
			}
			return o.call(cmd.Context(), http.MethodPost, "/conversations", body, key)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&owner, "as", "", "`user` who creates and owns the conversation")
	flags.StringVar(&title, "title", "", "title of the conversation")
	flags.StringSliceVar(&members, "members", nil, "`users` who are members of the group, besides its owner")
	flags.BoolVar(&channel, "channel", false, "create a channel instead of a group")
	flags.BoolVar(&room, "room", false, "create a public channel whose followers can write, and delete their own messages")
	flags.BoolVar(&openHistory, "open-history", false, "let members who join the group later read its earlier messages")
	flags.StringVar(&externalID, "external-id", "", "your application's own `ID` for the conversation")
	flags.StringVar(&metadata, "metadata", "", "`JSON` object to store with the conversation")
	return cmd
}

func (o *operator) updateCommand() *cobra.Command {
	var metadata string
	var policy []string
	var timer time.Duration
	var encrypt bool
	texts := map[string]*string{}
	cmd := &cobra.Command{
		Use: "update CONVERSATION", Short: "Change a conversation's title, policy or other settings", Args: exactly(1, "a conversation ID"),
		Long: "Change the settings that the flags name. The others stay as they are.",
		Example: `  parley admin update "$CONVERSATION" --title "Order 17 (shipped)" --metadata '{"state": "shipped"}'
  parley admin update "$CONVERSATION" --policy admins_send,open_history --timer 24h`,
		RunE: func(cmd *cobra.Command, args []string) error {
			body := map[string]any{}
			for name, text := range texts {
				if cmd.Flags().Changed(name) {
					body[name] = *text
				}
			}
			if cmd.Flags().Changed("policy") {
				rules := map[string]bool{}
				for _, rule := range policy {
					rules[rule] = true
				}
				body["policy"] = rules
			}
			if cmd.Flags().Changed("timer") {
				if timer%time.Second != 0 {
					return usagef("invalid value %q for --timer: expected whole seconds", timer)
				}
				body["timer"] = int64(timer / time.Second)
			}
			if encrypt {
				body["encrypted"] = true
			}
			if err := setMetadata(cmd, body, metadata); err != nil {
				return err
			}
			if len(body) == 0 {
				return usagef("nothing to change; see %q", cmd.CommandPath()+" --help")
			}
			return o.call(cmd.Context(), http.MethodPatch, adminPath("/conversations/%s", args[0]), body, "")
		},
	}
	flags := cmd.Flags()
	for _, name := range []string{"title", "description", "picture"} {
		texts[name] = flags.String(name, "", "new "+name+" of the conversation")
	}
	flags.StringSliceVar(&policy, "policy", nil,
		"`rules` that replace the policy: any of admins_send, members_add, members_edit and open_history, or '' for none")
	flags.DurationVar(&timer, "timer", 0, "time after which new messages disappear; 0 turns the timer off")
	flags.BoolVar(&encrypt, "encrypt", false, "turn on end-to-end encryption in a direct conversation or group; this cannot be undone")
	flags.StringVar(&metadata, "metadata", "", "`JSON` object that replaces the conversation's metadata; {} removes it")
	return cmd
}

func (o *operator) addCommand() *cobra.Command {
	shareHistory := false
	cmd := &cobra.Command{
		Use: "add CONVERSATION USER...", Short: "Add members to a conversation",
		Example: `  parley admin add "$CONVERSATION" ann bob`,
		Args: func(cmd *cobra.Command, args []string) error {
			return exactly(max(len(args), 2), "a conversation ID and at least one user name")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			body := map[string]any{"users": args[1:]}
			if shareHistory {
				body["share_history"] = true
			}
			return o.call(cmd.Context(), http.MethodPost, adminPath("/conversations/%s/members", args[0]), body, "")
		},
	}
	cmd.Flags().BoolVar(&shareHistory, "share-history", false, "let the new members read the conversation's earlier messages")
	return cmd
}

func (o *operator) roleCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "role CONVERSATION USER member|admin|owner",
		Short:   "Set a member's role",
		Args:    exactly(3, "a conversation ID, a user name and a role"),
		Example: `  parley admin role "$CONVERSATION" bob admin`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.call(cmd.Context(), http.MethodPut, adminPath("/conversations/%s/members/%s/role", args[:2]...),
				map[string]any{"role": args[2]}, "")
		},
	}
}

func (o *operator) revokeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "revoke USER [DEVICE]", Short: "Revoke one of a user's devices, or all of them",
		Long: `Revoke a device and close its connections. Without DEVICE, revoke all of the user's
devices. "parley admin user" lists the device IDs.`,
		Example: `  parley admin revoke ann
  parley admin revoke ann "$DEVICE"`,
		Args: func(cmd *cobra.Command, args []string) error {
			if slices.Contains(args, "") {
				return usagef("an argument is empty; to revoke all devices, omit DEVICE")
			}
			return exactly(min(max(len(args), 1), 2), "a user name and an optional device ID")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			path := adminPath("/users/%s/devices", args[0])
			if len(args) == 2 {
				path += adminPath("/%s", args[1])
			}
			return o.call(cmd.Context(), http.MethodDelete, path, nil, "")
		},
	}
}
