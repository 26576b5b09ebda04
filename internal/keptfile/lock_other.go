//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd)

package keptfile

import "os"

// Without flock, two processes cannot share a directory.

func lockToRead(*os.File) {}

func lockToAppend(*os.File) bool { return true }
