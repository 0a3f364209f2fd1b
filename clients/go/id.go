package postrider

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// NewID returns a new message id: a version 7 UUID (RFC 9562), which sorts by its millisecond.
func NewID() (string, error) {
	var id [16]byte
	binary.BigEndian.PutUint64(id[:], uint64(time.Now().UnixMilli())<<16)
	if _, err := rand.Read(id[6:]); err != nil {
		return "", fmt.Errorf("create a message id: %w", err)
	}
	id[6] = id[6]&0x0f | 0x70 // version
	id[8] = id[8]&0x3f | 0x80 // variant
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]), nil
}

var uuidPattern = regexp.MustCompile(`^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)

func checkID(id string) error {
	if !uuidPattern.MatchString(id) {
		return fmt.Errorf("id %.80q is not a UUID, such as 019ad3f2-7c1e-7eef-9d7b-2f6a4c1e8b90", id)
	}
	if strings.Trim(id, "0-") == "" {
		return fmt.Errorf("id %s is the nil UUID: each message needs its own id", id)
	}
	return nil
}
