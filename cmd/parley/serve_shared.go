package main

import (
	"fmt"
	"maps"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

// The settings that the nodes of a cluster compare. Each node has its own of the others, or takes them from the log.
var (
	sharedFlags = strings.Fields(`
		issuer audience subject-claim name-claim picture-claim oidc-client-id oidc-scopes moderators moderator-claim moderator-client-id
		conversation-rate create-conversations encrypt-conversations free-text-reactions report-rate set-names shared-presence
		delete-messages owner-rooms room-rate require-tenant
		stream-timeout user-search link-previews link-deny
		media-bytes media-relay media-size media-user-bytes media-user-files media-user-storage
		erase-within rules-version seal-after archive-after archive-alone archive-keep
		backup-location backup-every backup-keep-last backup-keep-daily backup-keep-weekly backup-keep-monthly backup-keep-yearly
		backup-keep-log audit audit-retention blocked-words-action events-retention remind-after
		hook-all-text hook-fail-open hook-live-text hook-timeout webhook-structured webhook-types kafka-topic kafka-types notifier
		apns-team-id apns-topic fcm-project push-accept push-allow push-contact
		notify-after notify-badges notify-interval notify-previews notify-unread-after`)

	// regionalFlags name services of which each region can have its own.
	regionalFlags = strings.Fields("media-store archive redis-prefix jwks-url hook-url webhook-url webhooks link-proxy livekit-url")

	// Of presentFlags it only counts whether they are set: nodes can have their own credentials, and reach a service by any of its servers.
	presentFlags = strings.Fields("redis kafka-brokers apns-key-file fcm-credentials-file")

	// Of fileFlags the content counts.
	fileFlags = strings.Fields("keys blocked-words hook-secret-file webhook-secret-file vapid-key-file")
)

// sharedSettings returns node.ReplicaConfig.SharedSettings.
func sharedSettings(f *pflag.FlagSet, region string) func() map[string]string {
	fixed, files := make(map[string]string), make(map[string]string)
	for _, name := range sharedFlags {
		fixed["--"+name] = comparedValue(f.Lookup(name))
	}
	for _, name := range slices.Concat(presentFlags, regionalFlags) {
		fixed["whether --"+name+" is set"] = fmt.Sprint(comparedValue(f.Lookup(name)) != "")
	}
	if region != "" {
		region = " in region " + region
	}
	for _, name := range regionalFlags {
		if value := comparedValue(f.Lookup(name)); value != "" {
			fixed["--"+name+region] = value
		}
	}
	for _, name := range fileFlags {
		if flag := f.Lookup(name); flag != nil {
			files["--"+name] = flag.Value.String()
		}
	}
	return func() map[string]string {
		values := maps.Clone(fixed)
		for name, file := range files {
			if content, ok := comparedContent(file); ok {
				values[name] = content
			}
		}
		return values
	}
}

// comparedValue leaves out what can differ without harm: the order of a list, and the way to an object store.
func comparedValue(f *pflag.Flag) string {
	if f == nil { // the command has no such flag
		return ""
	}
	if list, ok := f.Value.(interface{ GetSlice() []string }); ok {
		return strings.Join(slices.Sorted(slices.Values(list.GetSlice())), "\n")
	}
	value := f.Value.String()
	if value == "" || !slices.Contains([]string{"backup-location", "media-store", "archive"}, f.Name) {
		return value
	}
	if u, err := url.Parse(value); err == nil && u.Scheme == "s3" {
		return path.Join(u.Host, u.Path)
	}
	return "a directory" // a probe finds out whether it is the same
}

// comparedContent ignores white space. It reports false for a file that cannot be read again, such as a pipe.
func comparedContent(file string) (string, bool) {
	_, variable := textfile.Variable(file)
	if info, err := os.Stat(file); !variable && (err != nil || !info.Mode().IsRegular()) {
		return "", file == ""
	}
	text, err := textfile.Read(file)
	return strings.Join(strings.Fields(string(text)), ""), err == nil
}
