package contract

import "context"

// ActChecker is an optional interface of an admin.Store whose database has roles. The dashboard is
// read-only for a role that may not act.
type ActChecker interface {
	// MayAct reports whether the role may perform an operator's actions.
	MayAct(ctx context.Context) (bool, error)
}

// OriginReader is an optional interface of an admin.Store. The program requires it on MySQL.
type OriginReader interface {
	// Origin returns a value that changes after a failover or a restart of the server.
	Origin(ctx context.Context) (int64, error)
}

// Erasable is an optional interface of an admin.Store. "postrider erase" requires it. Store is erasure.Store.
type Erasable[Store any] interface {
	// Eraser returns the store's erasure operations.
	Eraser() Store
}

// Vacuumer is an optional interface of an erasure.Store whose file keeps deleted data.
type Vacuumer interface {
	// Vacuum rewrites the file without that data.
	Vacuum(ctx context.Context) error
}
