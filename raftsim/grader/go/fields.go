package raftsim

// This file finds fields in a solution's structs by name and type.

import (
	"reflect"
	"regexp"
	"strings"
)

// A path is the sequence of field indexes that leads from a struct to a nested field. It's nil if the field doesn't
// exist.
type path []int

// A filter is a predicate on struct fields. Its key identifies it in the path cache.
type filter struct {
	key  any
	fits func(reflect.StructField) bool
}

var paths = map[[2]any]path{}

func named(name *regexp.Regexp) filter {
	return filter{name, func(field reflect.StructField) bool {
		kind := pointee(field.Type).Kind()
		isScalar := kind <= reflect.Uint64 || field.Type.PkgPath() == "sync/atomic"
		return isScalar && name.MatchString(strings.ReplaceAll(strings.ToLower(field.Name), "_", ""))
	}}
}

// isLog matches a slice of structs that have a term and a command. It excludes queues of ApplyMsg.
var isLog = filter{"log", func(field reflect.StructField) bool {
	if field.Type.Kind() != reflect.Slice || pointee(field.Type.Elem()).Name() == "ApplyMsg" {
		return false
	}
	term, command := entryFields(field.Type)
	return term != nil && command != nil
}}

// isNamedLog also checks the field's name, because entries waiting to be applied or sent have the same type as the log.
var isNamedLog = filter{"named log", func(field reflect.StructField) bool {
	return logName.MatchString(field.Name) && isLog.fits(field)
}}

var (
	logName       = regexp.MustCompile(`(?i)^(raft)?(logs?|(log_?)?entries)$`)
	entryTermName = regexp.MustCompile(`term`)
)

func entryFields(log reflect.Type) (term, command path) {
	isCommand := func(field reflect.StructField) bool { return field.Type.Kind() == reflect.Interface }
	return pathTo(log.Elem(), named(entryTermName)), pathTo(log.Elem(), filter{"command", isCommand})
}

// pathTo returns the path to the shallowest matching field. It only descends into types that the solution defines.
func pathTo(root reflect.Type, match filter) path {
	key := [2]any{root, match.key}
	if found, isKnown := paths[key]; isKnown {
		return found
	}
	paths[key], root = nil, pointee(root)
	for queue := []path{{}}; len(queue) > 0 && root.Kind() == reflect.Struct; queue = queue[1:] {
		outer, kind := queue[0], root
		if len(outer) > 0 {
			kind = pointee(root.FieldByIndex(outer).Type)
		}
		for i := range kind.NumField() {
			field, inner := kind.Field(i), append(outer[:len(outer):len(outer)], i)
			if match.fits(field) {
				paths[key] = inner
				return inner
			}
			if kind := pointee(field.Type); kind.Kind() == reflect.Struct && kind.PkgPath() == root.PkgPath() && len(inner) < 3 {
				queue = append(queue, inner)
			}
		}
	}
	return nil
}

// in returns the field at this path in a struct or struct pointer. The result is invalid if the path crosses a nil
// pointer.
func (p path) in(value any) reflect.Value {
	field, _ := reflect.Indirect(reflect.ValueOf(value)).FieldByIndexErr(p)
	return field
}

func find(value any, match filter) reflect.Value {
	if found := pathTo(reflect.TypeOf(value), match); found != nil {
		return found.in(value)
	}
	return reflect.Value{}
}

func pointee(kind reflect.Type) reflect.Type {
	if kind.Kind() == reflect.Pointer {
		return kind.Elem()
	}
	return kind
}

// number reads a field of any integer type, including atomic ones. It returns -1 for a nil pointer.
func number(field reflect.Value) int {
	if field = reflect.Indirect(field); field.Kind() == reflect.Struct {
		field = field.FieldByName("v")
	}
	switch {
	case field.CanInt():
		return int(field.Int())
	case field.CanUint():
		return int(field.Uint())
	}
	return -1
}
