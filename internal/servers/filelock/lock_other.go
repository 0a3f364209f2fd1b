//go:build !unix

package filelock

import (
	"errors"
	"os"
)

const noFollow = 0

func lock(*os.File) error { return errors.ErrUnsupported }
