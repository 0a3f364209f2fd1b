package simulation

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// shrink returns a simpler plan that still fails. It does not use rapid,
// which stops shrinking when a failure depends on the order of goroutines.
func shrink(p plan, fails func(plan) bool) plan {
	for improved := true; improved; {
		improved = false
		// After a success the search goes on at the same position: the earlier candidates have just been tried.
		candidates := variants(reflect.ValueOf(p))
		for i := 0; i < len(candidates); i++ {
			candidate := candidates[i].Interface().(plan)
			if candidate.valid() && fails(candidate) {
				p, improved, candidates = candidate, true, variants(candidates[i])
				i--
			}
		}
	}
	return p
}

// valid reports whether all routes exist that the plan needs.
func (p plan) valid() bool {
	return !p.Routes[0].Off && !slices.ContainsFunc(p.Steps, func(s step) bool {
		if d, ok := s.Do.(deploy); ok && d.Route == 0 && d.Change == "Name" {
			return true
		}
		route := reflect.ValueOf(s.Do).FieldByName("Route")
		return route.IsValid() && int(route.Int()) >= len(p.Routes)
	})
}

// required are the fields that have no default.
var required = []string{"Seed", "Name", "Change", "Action", "Answer", "Statement", "By"}

// variants returns copies of a value in which one element is removed, or one field is zero or halved.
func variants(v reflect.Value) (all []reflect.Value) {
	switch {
	case v.IsZero():
	case v.Kind() == reflect.Interface:
		return variants(v.Elem())
	case v.Kind() == reflect.Struct:
		for i := v.NumField() - 1; i >= 0; i-- { // a plan's steps first
			if slices.Contains(required, v.Type().Field(i).Name) {
				continue
			}
			for _, field := range variants(v.Field(i)) {
				clone := reflect.New(v.Type()).Elem()
				clone.Set(v)
				clone.Field(i).Set(field)
				all = append(all, clone)
			}
		}
	case v.Kind() == reflect.Slice:
		replace := func(i int, with ...reflect.Value) {
			all = append(all, reflect.AppendSlice(reflect.Append(v.Slice3(0, i, i), with...), v.Slice(i+1, v.Len())))
		}
		for i := v.Len() - 1; i >= 0 && v.Len() > 1; i-- {
			replace(i)
		}
		for i := 0; i < v.Len() && v.Type().Elem().Kind() == reflect.Struct; i++ {
			for _, element := range variants(v.Index(i)) {
				replace(i, element)
			}
		}
	case v.Kind() == reflect.Int && v.Int() > 1:
		return []reflect.Value{reflect.ValueOf(0), reflect.ValueOf(int(v.Int()) / 2)}
	default:
		return []reflect.Value{reflect.Zero(v.Type())}
	}
	return all
}

// literal returns a plan, or a part of one, as Go source without its zero fields.
func literal(value any) string {
	v := reflect.ValueOf(value)
	var parts []string
	switch d, isDuration := value.(time.Duration); {
	case isDuration && d%time.Second == 0:
		return fmt.Sprintf("%d * time.Second", d/time.Second)
	case isDuration && d%time.Millisecond == 0:
		return fmt.Sprintf("%d * time.Millisecond", d/time.Millisecond)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if !v.Field(i).IsZero() {
				parts = append(parts, v.Type().Field(i).Name+": "+literal(v.Field(i).Interface()))
			}
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		for i := range v.Len() {
			parts = append(parts, "\n\t"+strings.TrimPrefix(literal(v.Index(i).Interface()), v.Type().Elem().Name()))
		}
		parts = append(parts, "\n")
	default:
		return fmt.Sprintf("%#v", value)
	}
	return strings.Replace(v.Type().String(), "simulation.", "", 1) + "{" + strings.Join(parts, ", ") + "}"
}
