package contract

import (
	"fmt"
	"time"
)

// MinInboxRetention is the least age at which an inbox's records may be deleted. A duplicate can come later than that
// from any broker, so a shorter time is a number in the wrong unit. inbox_forget and the packages for Node.js and
// Python have the same limit.
const MinInboxRetention = time.Hour

// CheckInboxRetention returns an error if d is too short. name is what Go programs call the value.
func CheckInboxRetention(name string, d time.Duration) error {
	if d >= MinInboxRetention {
		return nil
	}
	return fmt.Errorf("%s is %v, which is under an hour, so duplicates would be handled again: use a time such as 30 * 24 * time.Hour", name, d)
}
