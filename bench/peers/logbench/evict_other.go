//go:build !linux

package main

import "errors"

func (*subject) evict() error { return errors.New("cold reads can only be measured on Linux") }
