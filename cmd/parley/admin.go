package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// operator is a client of the interface over HTTP.
type operator struct {
	url, key string
	tenant   tenantFlag
	out      io.Writer
}

// keyVariable holds an API key where no flag does: flags are seen by all who list
// processes.
const keyVariable = "PARLEY_KEY"

var errNoAPIKey = usagef(`no API key: set %s or --key; "parley key create" creates one`, keyVariable)

func adminCommand() *cobra.Command {
	o := &operator{}
	cmd := &cobra.Command{
		Use:   "admin",
		Short: "Administer a running server through the REST API",
		Long: `Call the admin REST API of a running server and print the response as JSON.

Pass an API key in PARLEY_KEY or --key; "parley key create" creates one. docs/backend/rest.md
lists the scope that each operation needs. A command exits with status 1 if the request,
or any item in it, fails.`,
		Example: `  export PARLEY_KEY=$(parley key create ops --scope users,tokens --data /var/lib/parley)
  parley admin token ann
  parley admin user ann`,
		Args: exactly(0, "one of the commands below"),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			o.key, o.out = cmp.Or(o.key, os.Getenv(keyVariable)), cmd.OutOrStdout()
			if o.key == "" && cmd.Name() != "admin" && cmd.Name() != "migrate" {
				return errNoAPIKey
			}
			if err := o.checkTenant(cmd); err != nil {
				return err
			}
			return applyURLVariable(cmd)
		},
	}
	cmd.PersistentFlags().StringVar(&o.url, "url", "http://127.0.0.1:8080", "base "+urlHelp)
	cmd.PersistentFlags().StringVar(&o.key, "key", "", "API key; prefer the "+keyVariable+" environment variable, which other users cannot see")
	cmd.PersistentFlags().Var(&o.tenant, "tenant", tenantHelp)
	cmd.AddCommand(
		o.tokenCommand(), o.sendCommand(), o.importCommand(), o.migrateCommand(), o.eraseCommand(),
		o.getCommand("user USER", "Show a user", "a user name", "/users/%s"),
		o.getCommand("list USER", "List up to 100 of a user's conversations", "a user name", "/users/%s/conversations"),
		o.getCommand("conversation ID", "Show a conversation, without its messages", "a conversation ID", "/conversations/%s"),
		o.exportCommand(), o.reportsCommand(), o.eventsCommand(),
	)
	cmd.AddCommand(o.searchCommand(), o.usageCommand(), o.exportTenantCommand(), o.eraseTenantCommand())
	cmd.AddCommand(o.manageCommands()...)
	cmd.AddCommand(o.replyCommands()...)
	return cmd
}

// request asks for something below /v1/admin. The answer's body is the caller's to
// close; a refusal is an error.
func (o *operator) request(ctx context.Context, method, path string, body any, key string) (*http.Response, error) {
	if err := checkAdminPath(path); err != nil {
		return nil, err
	}
	var content io.Reader
	if body != nil {
		text := new(bytes.Buffer)
		encoder := json.NewEncoder(text)
		encoder.SetEscapeHTML(false) // escapes would count against the server's size limits
		if err := encoder.Encode(body); err != nil {
			return nil, err
		}
		content = text
	}
	q, err := http.NewRequestWithContext(ctx, method, strings.TrimRight(o.url, "/")+"/v1/admin"+path, content)
	if err != nil {
		return nil, err
	}
	q.Header.Set("Authorization", "Bearer "+o.key)
	if o.tenant.set {
		q.Header.Set("Parley-Tenant", o.tenant.String())
	}
	q.Header.Set("Content-Type", "application/json")
	if key != "" {
		q.Header.Set("Idempotency-Key", key)
	}
	// Who follows a redirection asks for something else: a DELETE becomes a GET.
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	r, err := client.Do(q)
	if err != nil {
		return nil, err
	}
	if r.StatusCode < 300 {
		return r, nil
	}
	defer func() { _ = r.Body.Close() }()
	if to := r.Header.Get("Location"); to != "" {
		return nil, fmt.Errorf("%s: the server redirects to %s; change --url", r.Status, to)
	}
	problem := &apiProblem{}
	if json.NewDecoder(io.LimitReader(r.Body, 64<<10)).Decode(problem) != nil || problem.Name == "" {
		return nil, &foreignResponseError{r.StatusCode, r.Status}
	}
	return nil, fmt.Errorf("%s: %w", r.Status, problem)
}

// userPath also escapes dots, because a user can be named "..".
func userPath(user string) string {
	return "/users/" + strings.ReplaceAll(url.PathEscape(user), ".", "%2E")
}

// checkAdminPath rejects the arguments that would turn a path into that of another route.
func checkAdminPath(path string) error {
	path, _, _ = strings.Cut(path, "?")
	for _, segment := range strings.Split(path, "/")[1:] {
		switch segment {
		case "":
			return usagef("an argument is empty; give a name or an ID")
		case ".", "..":
			return usagef("%q cannot be used as a name or an ID in a URL", segment)
		}
	}
	return nil
}

// fetch makes a request and decodes its JSON response.
func (o *operator) fetch(ctx context.Context, method, path string, body any, key string, response any) error {
	r, err := o.request(ctx, method, path, body, key)
	if err != nil {
		return err
	}
	defer func() { _ = r.Body.Close() }()
	text, err := io.ReadAll(r.Body) // to the end, so that the connection is reused
	if err != nil {
		return err
	}
	return json.Unmarshal(text, response)
}

// call prints the answer.
func (o *operator) call(ctx context.Context, method, path string, body any, key string) error {
	r, err := o.request(ctx, method, path, body, key)
	if err != nil {
		return err
	}
	defer func() { _ = r.Body.Close() }()
	_, err = io.Copy(o.out, r.Body)
	return err
}

func (o *operator) getCommand(use, short, want, path string) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Args: exactly(1, want), RunE: func(cmd *cobra.Command, args []string) error {
		return o.call(cmd.Context(), http.MethodGet, fmt.Sprintf(path, url.PathEscape(args[0])), nil, "")
	}}
}

func (o *operator) reportsCommand() *cobra.Command {
	after, about := uint64(0), ""
	cmd := &cobra.Command{Use: "reports", Short: "List up to 100 abuse reports from users", Args: exactly(0, "no arguments"), RunE: func(cmd *cobra.Command, _ []string) error {
		if cmd.Flags().Changed("about") {
			return o.printAll(cmd.Context(), adminPath("/users/%s/reports", about), url.Values{})
		}
		return o.call(cmd.Context(), http.MethodGet, "/reports?after="+strconv.FormatUint(after, 10), nil, "")
	}}
	cmd.Flags().Uint64Var(&after, "after", 0, "list the reports after this report number, for pagination")
	cmd.Flags().StringVar(&about, "about", "", "list all reports about this `user`, newest first, as JSON Lines")
	cmd.MarkFlagsMutuallyExclusive("after", "about")
	return cmd
}

func (o *operator) tokenCommand() *cobra.Command {
	ttl := time.Duration(0)
	readOnly := false
	cmd := &cobra.Command{Use: "token USER", Short: "Issue a token for a user", Args: exactly(1, "a user name"), RunE: func(cmd *cobra.Command, args []string) error {
		body := map[string]any{"user": args[0], "ttl": int(ttl / time.Second)}
		if readOnly {
			body["read_only"] = true
		}
		return o.call(cmd.Context(), http.MethodPost, "/tokens", body, "")
	}}
	cmd.Flags().BoolVar(&readOnly, "read-only", false, "issue a token with which the user can read and follow channels, but not write")
	cmd.Flags().DurationVar(&ttl, "ttl", 24*time.Hour, "lifetime of the token")
	return cmd
}

func (o *operator) sendCommand() *cobra.Command {
	from, conversation, users := "", "", []string(nil)
	cmd := &cobra.Command{
		Use: "send TEXT --from ACCOUNT (--to USER,... | --conversation ID)", Short: "Send a message as a service account", Args: exactly(1, "the message text as one argument"),
		Example: `  parley admin send "Maintenance starts at 22:00" --from announcements --to ann,bob`,
		RunE: func(cmd *cobra.Command, args []string) error {
			body := map[string]any{"from": from, "text": args[0]}
			if conversation != "" {
				body["conversation"] = conversation
			}
			if len(users) > 0 {
				body["users"] = users
			}
			var response json.RawMessage
			if err := o.fetch(cmd.Context(), http.MethodPost, "/messages", body, rand.Text(), &response); err != nil {
				return err
			}
			if _, err := fmt.Fprintf(o.out, "%s\n", response); err != nil {
				return err
			}
			return failedSends(response, users)
		},
	}
	cmd.Flags().StringVar(&from, "from", "", "service `account` that sends the message")
	cmd.Flags().StringVar(&conversation, "conversation", "", "`ID` of the conversation to send to")
	cmd.Flags().StringSliceVar(&users, "to", nil, "`users` who each get the message in their direct conversation with the sender")
	return cmd
}

// erased is how far the erasure of a user is.
type erased struct {
	Cursor  string `json:"cursor,omitempty"`
	Deleted int    `json:"deleted"`
	Kept    int    `json:"kept"`
	Held    bool   `json:"held,omitempty"`
}

func (o *operator) eraseCommand() *cobra.Command {
	messages := false
	cmd := &cobra.Command{Use: "erase USER", Short: "Permanently erase a user", Args: exactly(1, "a user name"), RunE: func(cmd *cobra.Command, args []string) error {
		all := erased{}
		for {
			part, err := o.erase(cmd.Context(), args[0], messages, all.Cursor)
			if err != nil {
				return err
			}
			all = erased{part.Cursor, all.Deleted + part.Deleted, all.Kept + part.Kept, part.Held}
			if all.Cursor != "" {
				continue
			}
			if err := json.NewEncoder(o.out).Encode(all); err != nil || !messages || all.Kept == 0 || all.Held {
				return err
			}
			return fmt.Errorf("the user was erased, but %d of their messages could not be deleted", all.Kept)
		}
	}}
	cmd.Flags().BoolVar(&messages, "messages", false, "also delete the user's messages for everyone")
	return cmd
}

func (o *operator) erase(ctx context.Context, user string, messages bool, cursor string) (part erased, err error) {
	path := "/users/" + url.PathEscape(user) + "?messages=" + strconv.FormatBool(messages) + "&cursor=" + cursor
	err = o.fetch(ctx, http.MethodDelete, path, nil, "", &part)
	return part, err
}

func (o *operator) exportCommand() *cobra.Command {
	return &cobra.Command{Use: "export USER", Short: "Export everything that a user can see, as JSON Lines", Args: exactly(1, "a user name"), RunE: func(cmd *cobra.Command, args []string) error {
		for cursor := ""; ; {
			r, err := o.request(cmd.Context(), http.MethodGet, userPath(args[0])+"/export?cursor="+cursor, nil, "")
			if err != nil {
				return err
			}
			cursor, err = o.printLines(r.Body)
			_ = r.Body.Close()
			if err != nil || cursor == "" {
				return err
			}
		}
	}}
}

// printLines prints an export up to its last line, and returns the cursor there.
func (o *operator) printLines(in io.Reader) (cursor string, err error) {
	lines := bufio.NewReader(in)
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return "", fmt.Errorf("the export is incomplete: %w", err)
		}
		var last struct {
			Cursor   string
			Complete bool
			Problem  *apiProblem
		}
		if len(line) < 4<<10 { // the last lines are short
			if err := json.Unmarshal(line, &last); err != nil {
				return "", err
			}
		}
		switch {
		case last.Problem != nil:
			return "", fmt.Errorf("the export is incomplete: %w", last.Problem)
		case last.Cursor != "" || last.Complete:
			return last.Cursor, nil
		}
		if _, err := o.out.Write(line); err != nil {
			return "", err
		}
	}
}
