package coverage

import "time"

// MinRetention is the shortest retention that counts from the time of sending. A shorter one leaves no
// time to verify or replay anyway.
const MinRetention = time.Second

// LateAfter returns the delay from which a message is marked as late. So it is kept for at least nine
// tenths of the retention after it was sent.
func LateAfter(retention time.Duration) time.Duration { return max(retention/10, MinRetention) }

// MarkLate records that the route has not sent these numbers before now. It returns all numbers that
// need no other mark, and for how long.
func (c *Cursor) MarkLate(numbers Set, retention time.Duration) (marked Set, valid time.Duration) {
	period := LateAfter(retention).Microseconds()
	late := c.record.Late.since(c.Now - retention.Microseconds())
	if len(late) == 0 || late[len(late)-1].At <= c.Now-period {
		late = append(late, span{At: c.Now})
	}
	newest := &late[len(late)-1]
	newest.Numbers = newest.Numbers.Union(numbers).coarse()
	c.record.Late = late
	return newest.Numbers, time.Duration(newest.At+period-c.Now) * time.Microsecond
}

// Late returns the numbers that some route may have sent late, within the retention.
func (s *Shard) Late(retention time.Duration) (numbers Set) {
	for _, c := range s.counted {
		numbers = numbers.Union(c.record.Late.since(s.Now - retention.Microseconds()).numbers())
	}
	return numbers
}
