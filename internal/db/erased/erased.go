// Package erased has the marks of an erased message. Package erasure sets them.
package erased

import "time"

// ContentType is the content type of an erased message. The stores' triggers have the same text.
const ContentType = "application/x.postrider.erased"

// Expires is when an erased message has expired. No clock is set back so far. Lists have no content
// type, so the microseconds tell an erased message from any other that has expired.
var Expires = time.Date(2000, time.January, 1, 0, 0, 0, 373_733_000, time.UTC)

// Error replaces the errors that relays report, for a short time after an erasure. The stores have the same text.
const Error = "(hidden by an erasure)"
