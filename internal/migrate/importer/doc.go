// Package importer imports a file of messages into a conversation through the REST API.
// docs/backend/import.md describes the file format and the behaviour.
//
// An import has three phases. It parses the whole input into a temporary file, and stops if
// any line is invalid. It then lists the messages that the conversation already has and matches
// them to lines. Last, it sends the unmatched lines in batches.
//
// The conversation is the only record of progress, so an import can be repeated at any time and
// from any machine. Each batch is conditional on nothing else having been imported since the
// previous one, which makes retries and concurrent runs safe. Everything that grows with the
// input is kept on disk.
//
// Package migrate, which interleaves messages with other changes, uses the parts: Objects, ParseMessage, Matcher and BatchSize.
package importer
