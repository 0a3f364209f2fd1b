//go:build linux || darwin

package sqlitestore

import "syscall"

// freeBytes returns how much room an ordinary user has on the disk with a file.
func freeBytes(path string) (free uint64, known bool) {
	var disk syscall.Statfs_t
	err := syscall.Statfs(path, &disk)
	return disk.Bavail * uint64(disk.Bsize), err == nil && disk.Blocks > 0
}
