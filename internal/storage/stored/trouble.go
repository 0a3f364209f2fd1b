package stored

import "time"

// ClassIntermittent is the class of a reported trouble that spans several outages of a destination.
const ClassIntermittent = "intermittent"

// ClassDisk is the class of a reported trouble that repeats the last error about a full disk, for ReportDiskFor.
// A later success does not end it, because a full disk still takes the writes that fit into existing pages.
const (
	ClassDisk     = "disk"
	ReportDiskFor = 5 * time.Minute
)
