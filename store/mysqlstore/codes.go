package mysqlstore

import (
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/contract"
)

// Numbers of the server's errors. They are the same on MySQL and MariaDB, unless a comment names one.
const (
	codeDuplicate      = 1062
	codeUnknown        = 1105
	codeTableDenied    = 1142
	codeColumnDenied   = 1143
	codeNoTable        = 1146
	codePacketTooLarge = 1153
	codeNoVariable     = 1193
	codeLockTimeout    = 1205
	codeDeadlock       = 1213
	codeNoSavepoint    = 1305
	codeSignal         = 1644
	codeStatementTime  = 1969 // MariaDB
	codeExecutionTime  = 3024 // MySQL
	codeCheckViolated  = 3819 // MySQL
	codeCheckFailed    = 4025 // MariaDB
)

// readOnlyCodes refuse a write because of read_only, transaction_read_only, innodb_read_only, or
// MySQL's ALTER DATABASE … READ ONLY.
var readOnlyCodes = []uint16{1290, 1792, 1836, 3989}

// diskFullCodes are ER_DISK_FULL, and ER_RECORD_FILE_FULL, with which InnoDB reports a full disk.
var diskFullCodes = []uint16{1021, 1114}

// markDiskFull adds contract.ErrDiskFull to those errors, once. err may be nil.
func markDiskFull(err error) error {
	if hasCode(err, diskFullCodes...) && !errors.Is(err, contract.ErrDiskFull) {
		return fmt.Errorf("%w: %w", contract.ErrDiskFull, err)
	}
	return err
}

// hasCode reports whether err is an error of the server with one of the numbers.
func hasCode(err error, codes ...uint16) bool {
	e, ok := errors.AsType[*mysql.MySQLError](err)
	return ok && slices.Contains(codes, e.Number)
}

// isBroken reports whether an error of the driver means that the connection broke.
func isBroken(err error) bool {
	_, network := errors.AsType[*net.OpError](err)
	return network || errors.Is(err, mysql.ErrInvalidConn) || errors.Is(err, driver.ErrBadConn)
}

func (*engine) Denied(err error) bool {
	return hasCode(err, codeTableDenied, codeColumnDenied)
}

func (*engine) TimedOut(err error) bool { return hasCode(err, codeStatementTime, codeExecutionTime) }

func (*engine) Refusal(err error) string {
	e, ok := errors.AsType[*mysql.MySQLError](err)
	if !ok {
		return ""
	}
	if hasCode(err, codeCheckViolated, codeCheckFailed, codeSignal) {
		return e.Message
	}
	// These classes of SQLSTATE are bad data and violated constraints. Their messages may quote values.
	if class := string(e.SQLState[:2]); class == "22" || class == "23" {
		return fmt.Sprintf("postrider_outbox refuses a value, with error %d", e.Number)
	}
	return ""
}

// explainWrite wraps the error of a producer's or consumer's statement. err may be nil.
func explainWrite(err error) error {
	switch {
	case err == nil:
		return nil
	case hasCode(err, codeNoTable):
		return fmt.Errorf("mysqlstore: %w: %w", ErrNoTables, err)
	}
	return fmt.Errorf("mysqlstore: %w", err)
}
