package mysqlstore

import (
	"errors"
	"slices"

	"github.com/go-sql-driver/mysql"
)

// Numbers of the server's errors. They are the same on MySQL and MariaDB, unless a comment names one.
const (
	codeDuplicate   = 1062
	codeNoTable     = 1146
	codeLockTimeout = 1205
	codeDeadlock    = 1213
)

// hasCode reports whether err is an error of the server with one of the numbers.
func hasCode(err error, codes ...uint16) bool {
	e, ok := errors.AsType[*mysql.MySQLError](err)
	return ok && slices.Contains(codes, e.Number)
}
