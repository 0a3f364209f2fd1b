package relay

// For package relay_test, which can import internal/contract/full without a cycle.
var (
	ResolveStore = resolveStore
	ResolveLease = resolveLease
)
