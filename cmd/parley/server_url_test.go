package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestToolsUseTheURLVariable(t *testing.T) {
	t.Setenv("PARLEY_KEY", "key")
	for _, command := range []string{"admin user ann", "trace 1 1", "chat --token-file " + writeConfig(t, "token")} {
		for _, c := range []struct{ variable, flag, want string }{
			{"", "", "/default/"},
			{"http://HOST/variable", "", "/variable/"},
			{" http://HOST/variable/\r", "", "/variable/"},
			{"ws://HOST/variable/ws", "", "/variable/"},
			{"http://HOST/variable", "flag", "/flag/"},
			{"HOST", "", "usage error: PARLEY_URL"},
		} {
			ctx, cancel := context.WithCancel(t.Context())
			var got []string
			mock := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				got = append(got, r.URL.Path)
				cancel()
			}))
			host, args := mock.Listener.Addr().String(), strings.Fields(command)
			url := func(prefix string) string {
				if args[0] == "chat" {
					return "ws://" + host + "/" + prefix + "/ws"
				}
				return mock.URL + "/" + prefix
			}
			t.Setenv("PARLEY_URL", strings.ReplaceAll(c.variable, "HOST", host))
			root := rootCommand()
			cmd, _, _ := root.Find(args)
			if err := cmd.Flag("url").Value.Set(url("default")); err != nil { // nothing may reach the real default address
				t.Fatal(err)
			}
			if c.flag != "" {
				args = append(args, "--url", url(c.flag))
			}
			root.SetArgs(args)
			root.SetIn(strings.NewReader("/to bob\nhello\n"))
			root.SetOut(io.Discard)
			root.SetErr(io.Discard)
			err := root.ExecuteContext(ctx)
			mock.Close()
			cancel()
			if err != nil {
				got = append(got, err.Error())
			}
			if len(got) == 0 || !strings.HasPrefix(got[0], c.want) {
				t.Errorf("%s with %+v: got %q", command, c, got)
			}
		}
	}
}
