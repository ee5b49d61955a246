package main

import (
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"
)

const (
	// urlVariable names the server for the tools that send it a key or a token.
	urlVariable = "PARLEY_URL"
	urlHelp     = "`URL` of the server; also read from " + urlVariable
)

// applyURLVariable sets --url from the environment, unless it was given. The variable holds a base URL or a
// WebSocket URL, and is converted to the kind of the flag's default.
func applyURLVariable(cmd *cobra.Command) error {
	flag, text := cmd.Flag("url"), strings.Trim(strings.TrimSpace(os.Getenv(urlVariable)), `"'`)
	if flag.Changed || text == "" {
		return nil
	}
	schemes := map[string]string{"http": "http", "https": "https", "ws": "http", "wss": "https"}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || schemes[u.Scheme] == "" { // the text may hold a password
		return usagef("%s must be a URL such as https://chat.example.com; correct it, or pass --url", urlVariable)
	}
	u.Scheme, u.Path = schemes[u.Scheme], strings.TrimSuffix(strings.TrimRight(u.Path, "/"), "/ws")
	if strings.HasPrefix(flag.DefValue, "ws") {
		u.Scheme, u.Path = strings.Replace(u.Scheme, "http", "ws", 1), u.Path+"/ws"
	}
	return flag.Value.Set(u.String())
}
