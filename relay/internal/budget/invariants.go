package budget

import "fmt"

// CheckInvariants returns an error if more room was released than was taken. There is no upper bound to check: a
// message that is larger than its reservation, or a forced one, may exceed the limits.
func (b *Budget) CheckInvariants() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.messages < 0 || b.bytes < 0 || b.reserved < 0 {
		return b.describeUse("negative")
	}
	return nil
}

// CheckEmpty returns an error unless all room is free, as it must be when all readers have ended.
func (b *Budget) CheckEmpty() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.messages != 0 || b.bytes != 0 || b.reserved != 0 {
		return b.describeUse("not empty")
	}
	return nil
}

// describeUse returns the error for a broken invariant. The caller holds mu.
func (b *Budget) describeUse(problem string) error {
	return fmt.Errorf("the budget is %s: %d messages, %d bytes in flight, %d bytes reserved", problem, b.messages, b.bytes, b.reserved)
}
