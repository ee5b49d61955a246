package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/base/config"
)

var updateDocs = flag.Bool("update", false, "regenerate docs/reference/cli.md and docs/reference/configuration.md")

const updateCommand = "go test ./cmd/parley -run TestReferenceDocs -update"

func TestReferenceDocs(t *testing.T) {
	for name, text := range map[string]string{"cli.md": cliReference(), "configuration.md": configurationReference(t)} {
		path := "../../docs/reference/" + name
		if *updateDocs {
			if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if committed, err := os.ReadFile(path); err != nil || string(committed) != text {
			t.Errorf("docs/reference/%s is out of date (read error: %v); run: %s", name, err, updateCommand)
			for line := range strings.Lines(text) {
				if !strings.Contains(string(committed), line) {
					t.Logf("it lacks: %s", line)
				}
			}
		}
	}
}

func TestDocumentedConfigLoads(t *testing.T) {
	example := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(configurationReference(t))[1]
	cmd := serveCommand()
	if err := cmd.ParseFlags([]string{"--config", writeConfig(t, example)}); err != nil {
		t.Fatal(err)
	}
	if _, err := config.Load(cmd.Flags(), configSchema(cmd)); err != nil {
		t.Error(err)
	}
}

func configurationReference(t *testing.T) string {
	t.Helper()
	introduction, err := os.ReadFile("testdata/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	text := string(introduction)
	for _, g := range flagGroups(serveCommand().Flags()) {
		text += "\n## " + g.title + " settings\n\n| Key | Variable | Type | Default | Description |\n|---|---|---|---|---|\n"
		g.flags.VisitAll(func(f *pflag.Flag) {
			if f.Name != config.FileFlag && f.Name != config.CheckFlag {
				text += fmt.Sprintf("| `%s` | `%s` | %s |\n", f.Name, config.Variable(f.Name), flagCells(f))
			}
		})
	}
	return text
}

func cliReference() string {
	root := rootCommand()
	root.InitDefaultCompletionCmd()
	text := "# Command-line reference\n\n<!-- Generated from the help texts. To update, run: " + updateCommand + " -->\n\n" +
		root.Long + "\n\n| Command | Purpose |\n|---|---|\n"
	sections := ""
	for _, cmd := range root.Commands() {
		if cmd.IsAvailableCommand() {
			text += fmt.Sprintf("| [`%s`](#parley-%s) | %s |\n", cmd.CommandPath(), cmd.Name(), cmd.Short)
			sections += commandReference(cmd, "##")
		}
	}
	return text + sections
}

func commandReference(cmd *cobra.Command, heading string) string {
	text := fmt.Sprintf("\n%s %s\n\n%s.\n", heading, cmd.CommandPath(), cmd.Short)
	if cmd.Name() == "completion" { // cobra's own help depends on its version, and is long
		return text + "\n```sh\nsource <(parley completion bash)   # also zsh, fish and powershell\n```\n"
	}
	usage := cmd.UseLine()
	if cmd.HasAvailableSubCommands() {
		usage = cmd.CommandPath() + " COMMAND"
	}
	text += "\n```text\n" + strings.TrimSpace("Usage: "+usage+"\n\n"+cmd.Long) + "\n```\n"
	if cmd.Example != "" {
		text += "\n```sh\n" + regexp.MustCompile(`(?m)^  `).ReplaceAllString(cmd.Example, "") + "\n```\n"
	}
	text += flagReference(cmd)
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			text += commandReference(sub, "###")
		}
	}
	return text
}

// flagReference lists a command's flags. Those of parley serve link to their own page.
func flagReference(cmd *cobra.Command) string {
	server := slices.Contains([]string{"parley serve", "parley store", "parley gateway", "parley notifier"}, cmd.CommandPath())
	settings := serveCommand().Flags()
	var shared []string
	rows := ""
	cmd.InheritedFlags() // adds the parents' persistent flags to cmd.Flags()
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if same := settings.Lookup(f.Name); server && same != nil && same.Usage == f.Usage {
			shared = append(shared, "`--"+f.Name+"`")
		} else if !f.Hidden {
			rows += fmt.Sprintf("| `--%s` | %s |\n", f.Name, flagCells(f))
		}
	})
	text := ""
	if rows != "" {
		text = "\n| Flag | Type | Default | Description |\n|---|---|---|---|\n" + rows
	}
	if server {
		text += "\nFlags described in [Configuration](configuration.md): " + strings.Join(shared, ", ") + ".\n"
	}
	return text
}

// flagCells returns the type, default and description of a flag as table cells.
func flagCells(f *pflag.Flag) string {
	kind := strings.TrimRight(f.Value.Type(), "2346")
	if config.IsList(f) {
		kind = "list"
	}
	_, usage := pflag.UnquoteUsage(f)
	usage, described, _ := strings.Cut(usage, " (default: ")
	value := "`" + f.DefValue + "`"
	switch {
	case f.DefValue == "" || f.DefValue == "[]":
		value = ""
	case kind == "duration":
		value = formatValue(value)
	}
	escape := strings.NewReplacer("|", `\|`, "*", `\*`, "<", `\<`).Replace
	return kind + " | " + cmp.Or(escape(strings.TrimSuffix(described, ")")), value) + " | " + escape(usage)
}
