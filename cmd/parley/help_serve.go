package main

import "github.com/spf13/cobra"

const helpAllFlag = "help-all"

// serveHelp is the output of `parley serve --help`. It must fit on one screen.
const serveHelp = `Run the server: the WebSocket and REST APIs and the web messenger on one port.
Choose how tokens are verified, with --issuer, --keys or --dev.

Usage:
  parley serve [flags]

Examples:
  parley serve --dev
  parley serve --config /etc/parley/parley.yaml --check
  parley serve --issuer https://id.example.com/ --oidc-client-id parley

Common flags:
  --config FILE           YAML file of settings, whose keys are the flag names
  --check                 validate the settings, then exit
  --data DIRECTORY        data directory (default data)
  --listen ADDRESS        address for clients (default 127.0.0.1:8080)
  --domain NAME           serve HTTPS on port 443, with an automatic certificate
  --tls-cert FILE         your own TLS certificate and its chain, with --tls-key
  --origin URL,...        other browser origins that may connect
  --dev                   issue tokens to anyone; never use in production
  --issuer URL            identity provider whose tokens are accepted
  --audience NAME,...     accepted values of the aud claim in tokens
  --keys FILE             JWK Set file with the keys that verify tokens
  --oidc-client-id ID     sign users in to the messenger at --issuer
  --console               serve the admin console at /console/
  --media-store LOCATION  s3://BUCKET/PREFIX or a directory for attachments
  --retention DURATION    delete older messages (default: keep forever)
  --events                record events for GET /v1/admin/events
  --peers ADDRESS,...     cluster addresses of all nodes, including this one
  --admin-listen ADDRESS  private address for /metrics and /debug/pprof/
  --log-level LEVEL       debug, info, warn or error (default info)
  --help-all              describe all flags, signals and exit codes

Settings can also be environment variables, such as PARLEY_DATA for --data.
`

// withShortHelp makes --help print text, and adds --help-all for the full help. That flag is no
// setting, so commands that only serve as a schema of the settings do not get it.
func withShortHelp(cmd *cobra.Command, text string) *cobra.Command {
	all := cmd.Flags().Bool(helpAllFlag, false, "describe all flags, signals and exit codes; --help lists only the common flags")
	fullHelp := cmd.HelpFunc()
	cmd.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if *all {
			fullHelp(cmd, args)
			return
		}
		_, _ = cmd.OutOrStdout().Write([]byte(text)) // as in cobra's own help, there is nowhere to report an error
	})
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *all {
			return cmd.Help()
		}
		return run(cmd, args)
	}
	return cmd
}
