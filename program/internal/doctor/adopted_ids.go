package doctor

// checkAdoptedIDs reports tables whose message ids another database may also make, and tables that
// have the trigger of an older version.
func checkAdoptedIDs(f *facts) (found []Finding) {
	for _, t := range f.adopted.is {
		again := f.Config.Command(t.AgainCommand())
		shared := "this database was restored, promoted or copied, and " + t.Source + " makes the same message ids as in the original; " +
			"if both are in use, an inbox or a broker drops messages as duplicates"
		switch {
		case t.sharedIDs.err != nil:
			found = append(found, cannotTell(t.sharedIDs.err)...)
		case t.sharedIDs.is && t.Version == 0:
			found = append(found, warning(shared+"; to get ids of its own, adopt the table again", again)...)
		case t.sharedIDs.is:
			found = append(found, warning(shared, t.ClaimSQL(true), t.ClaimSQL(false))...)
		case t.Version == 0:
			found = append(found, warning("an older version has adopted "+t.Source+": its trigger changes lastval() and can break a restore of data; adopt the table again", again)...)
		}
	}
	return found
}
