package relay_test

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/contract/full"
	"github.com/postrider/postrider/relay"
)

type unwrappingStore struct{ relay.Store }

func (s unwrappingStore) Unwrap() relay.Store { return s.Store }

type unwrappingLease struct{ relay.Lease }

func (l unwrappingLease) Unwrap() relay.Lease { return l.Lease }

func TestCapabilitiesMatchTheFullContract(t *testing.T) {
	matchContract[relay.Store, full.Store](t, relay.ResolveStore(unwrappingStore{struct{ full.Store }{}}))
	matchContract[relay.Lease, full.Lease](t, relay.ResolveLease(unwrappingLease{struct{ full.Lease }{}}))
}

// matchContract checks the capabilities resolved from a value that has exactly the methods of Full.
func matchContract[Base, Full any](t *testing.T, capabilities any) {
	t.Helper()
	whole := reflect.TypeFor[Full]()
	unused := map[string]bool{}
	for method := range whole.Methods() {
		if _, required := reflect.TypeFor[Base]().MethodByName(method.Name); !required {
			unused[method.Name] = true
		}
	}
	for field, value := range reflect.ValueOf(capabilities).Fields() {
		if !whole.Implements(field.Type) {
			t.Errorf("%v lacks %v", whole, field.Type)
		} else if hidden := field.Name == "reloader"; value.IsNil() != hidden {
			t.Errorf("%T.%s is resolved behind a wrapper: %t", capabilities, field.Name, hidden)
		}
		for method := range field.Type.Methods() {
			delete(unused, method.Name)
		}
	}
	if len(unused) > 0 {
		t.Errorf("%v has methods that the relay does not use: %v", whole, slices.Sorted(maps.Keys(unused)))
	}
}
