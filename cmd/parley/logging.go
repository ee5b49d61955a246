package main

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/spf13/pflag"
)

// logFlags choose the format and level of the log, which goes to standard error.
type logFlags struct {
	format logFormat
	level  logLevel
}

func (l *logFlags) add(f *pflag.FlagSet) {
	l.format = "text"
	f.Var(&l.format, "log-format", "format of the log on standard error: text, or json for one object per line")
	f.Var(&l.level, "log-level", "lowest level that is logged: debug, info, warn or error")
}

// apply configures the default logger.
func (l *logFlags) apply() {
	level := slog.Level(l.level)
	var h slog.Handler = newTextHandler(os.Stderr, level)
	if l.format != "text" {
		h = slog.NewJSONHandler(os.Stderr, &slog.HandlerOptions{Level: level})
	}
	// With a handler installed, this sets the level of the lines that libraries write
	// with the standard log package. They only do so to report errors.
	slog.SetLogLoggerLevel(slog.LevelError)
	slog.SetDefault(slog.New(limitRepeats(h)))
}

// reportError prints the error that ends the program, as JSON if the log is JSON.
func reportError(err error) {
	if _, ok := unlimitedHandler().(*slog.JSONHandler); ok {
		slog.Error("exiting", "err", err)
		return
	}
	fmt.Fprintln(os.Stderr, "parley:", err)
}

// logFormat is the value of --log-format.
type logFormat string

func (f *logFormat) String() string { return string(*f) }
func (f *logFormat) Type() string   { return "format" }

func (f *logFormat) Set(text string) error {
	text = strings.ToLower(text)
	if text != "text" && text != "json" {
		return errors.New("expected text or json")
	}
	*f = logFormat(text)
	return nil
}

// logLevel is the value of --log-level.
type logLevel slog.Level

func (l *logLevel) String() string { return strings.ToLower(slog.Level(*l).String()) }
func (l *logLevel) Type() string   { return "level" }

func (l *logLevel) Set(text string) error {
	if (*slog.Level)(l).UnmarshalText([]byte(text)) != nil {
		return errors.New("expected debug, info, warn or error")
	}
	return nil
}
