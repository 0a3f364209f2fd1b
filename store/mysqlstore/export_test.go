package mysqlstore

// ConnectionsInUse counts the connections that are checked out, also after Close.
func (s *Store) ConnectionsInUse() int { return s.engine.db.Stats().InUse }
