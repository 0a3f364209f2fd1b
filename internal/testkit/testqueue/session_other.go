//go:build unix && !linux

package main

func ownSession() error { return nil }
