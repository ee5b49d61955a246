package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/spf13/cobra"
)

func (o *operator) searchCommand() *cobra.Command {
	filters := []struct{ name, help string }{
		{"user", "search only what this `user` can read"},
		{"conversation", "search only the conversation with this `ID`"},
		{"sender", "print only the messages that this `user` sent"},
		{"kind", "print only messages of this `kind`: text, image, video, audio or document"},
		{"since", "print only messages sent at this `time` or later, in RFC 3339 format"},
		{"until", "print only messages sent before this `time`, in RFC 3339 format"},
	}
	archive := false
	cmd := &cobra.Command{
		Use:   "search QUERY",
		Short: "Search messages, and print them as JSON Lines",
		Args:  exactly(1, "one query; put quotes around several words"),
		Long: `Print the messages whose text, caption or file names contain every part of the query,
whatever the case and accents. Without --user or --conversation, this reads all messages
of the tenant. Encrypted messages are never searched.`,
		Example: `  parley admin search 'refund "order 17"' --user ann
  parley admin search invoice --conversation "$CONVERSATION" --kind document`,
		RunE: func(cmd *cobra.Command, args []string) error {
			query := url.Values{"q": {args[0]}, "limit": {"100"}, "archive": {strconv.FormatBool(archive)}}
			for _, f := range filters {
				if flag := cmd.Flags().Lookup(f.name); flag.Value.String() != "" {
					query.Set(f.name, flag.Value.String())
				} else if flag.Changed { // an unset shell variable must not widen the search
					return usagef("--%s is empty", f.name)
				}
			}
			return o.printFound(cmd.Context(), query, cmd.ErrOrStderr())
		},
	}
	for _, f := range filters {
		cmd.Flags().String(f.name, "", f.help)
	}
	cmd.Flags().BoolVar(&archive, "archive", false, "also search messages in the archive tier, which is slower")
	return cmd
}

type searchPage struct {
	Messages              []json.RawMessage
	Cursor                string
	Encrypted             []string
	Archived, Unavailable bool
}

// printFound follows a search to its end, and then says what was not searched.
func (o *operator) printFound(ctx context.Context, query url.Values, notes io.Writer) error {
	encrypted, archived, unavailable := 0, false, false
	for more := true; more; {
		page, err := o.searchOnce(ctx, query)
		if err != nil {
			return err
		}
		for _, m := range page.Messages {
			if _, err := fmt.Fprintf(o.out, "%s\n", m); err != nil {
				return err
			}
		}
		encrypted, archived, unavailable = encrypted+len(page.Encrypted), archived || page.Archived, unavailable || page.Unavailable
		query.Set("cursor", page.Cursor)
		more = page.Cursor != ""
	}
	if encrypted > 0 {
		_, _ = fmt.Fprintf(notes, "Encrypted conversations that were not searched: %d\n", encrypted)
	}
	if archived {
		_, _ = fmt.Fprintln(notes, "Archived messages were not searched; add --archive to include them")
	}
	if unavailable {
		return errors.New("the results are incomplete, because a shard did not answer")
	}
	return nil
}

// searchOnce fetches a page. It retries while the server is overloaded, so that a long search need not start again.
func (o *operator) searchOnce(ctx context.Context, query url.Values) (page searchPage, err error) {
	const attempts = 10
	for i := 1; ; i++ {
		err = o.fetch(ctx, http.MethodGet, "/search/messages?"+query.Encode(), nil, "", &page)
		if failed, ok := errors.AsType[*url.Error](err); ok {
			failed.URL = o.url // without the query
		}
		if problem, ok := errors.AsType[*apiProblem](err); !ok || problem.Name != "overloaded" || i == attempts {
			return page, err
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return page, ctx.Err()
		}
	}
}
