//go:build !linux && !darwin

package sqlitestore

func freeBytes(string) (free uint64, known bool) { return 0, false }
