// Package mysqllock has what the store and the program share about waiting for a lock on MySQL and MariaDB.
package mysqllock

import (
	"fmt"

	"github.com/postrider/postrider/internal/contract"
)

// ShortestWaitSQL is the lowest timeout for a lock that the server takes, in seconds.
const ShortestWaitSQL = `IF(@@version LIKE '%MariaDB%', 0, 1)`

// ErrRecordHeld is the error after that wait for an inbox record.
var ErrRecordHeld = fmt.Errorf("%w; if its process is frozen, resume or stop it (information_schema.innodb_trx lists open transactions)",
	contract.ErrRecordHeld)
