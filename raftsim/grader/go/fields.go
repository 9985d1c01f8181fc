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

// These patterns match the normalized names that solutions use. In a list, earlier patterns take precedence.
var (
	termNames = patterns(
		`^(cur(r|rent)?)?term(id|num|number)?$`,
		`^(leader|candidate|follower|voter|my|self|sender|receiver|peer|server|node|raft|latest|reply|resp(onse)?|req(uest)?)s?(cur(r|rent)?)?term$`,
	)
	grantNames    = patterns(`grant|succe`, `^(is)?(voted?(for)?|ok|accept(ed)?|agreed?)$`)
	voteName      = regexp.MustCompile(`^(my|last|cur(r|rent)?)?voted?(for|to)(peer|server|candidate|whom?)?(id|index|idx)?$`)
	bareVoteName  = regexp.MustCompile(`^voted?$`)
	commitName    = regexp.MustCompile(`^(last|highest|max|my|log|cur(r|rent)?)?comm?it(t?ed)?(log)?(index|idx|id)?$`)
	baseName      = regexp.MustCompile(`^lastincluded?(index|idx)$`)
	lastName      = regexp.MustCompile(`^(log)?last(log)?(entry)?(index|idx)$`)
	logName       = regexp.MustCompile(`^(raft)?(logs?|(log)?(entries|entrys?|list))$`)
	entryTermName = regexp.MustCompile(`^term|term$`)
	otherTermName = regexp.MustCompile(`snap|included|prev`)
)

func patterns(expressions ...string) (compiled []*regexp.Regexp) {
	for _, expression := range expressions {
		compiled = append(compiled, regexp.MustCompile(expression))
	}
	return compiled
}

func normalized(name string) string { return strings.ReplaceAll(strings.ToLower(name), "_", "") }

// named matches an integer field.
func named(name *regexp.Regexp) filter {
	return filter{name, func(field reflect.StructField) bool {
		kind := pointee(field.Type).Kind()
		isNumber := reflect.Int <= kind && kind <= reflect.Uint64 || field.Type.PkgPath() == "sync/atomic" && strings.Contains(field.Type.Name(), "nt")
		return isNumber && !strings.HasPrefix(field.Type.Name(), "Pointer") && name.MatchString(normalized(field.Name))
	}}
}

func flagNamed(name *regexp.Regexp) filter {
	return filter{[1]any{name}, func(field reflect.StructField) bool {
		return field.Type.Kind() == reflect.Bool && name.MatchString(normalized(field.Name))
	}}
}

// isLog matches a slice of structs that have a term and a command.
var isLog = filter{"log", func(field reflect.StructField) bool {
	if field.Type.Kind() != reflect.Slice {
		return false
	}
	term, command := entryFields(field.Type)
	isApplyQueue := pointee(field.Type.Elem()).Name() == "ApplyMsg" && !logName.MatchString(normalized(field.Name))
	return term != nil && command != nil && !isApplyQueue
}}

// isNamedLog also checks the field's name, because entries waiting to be applied or sent have the same type as the log.
var isNamedLog = filter{"named log", func(field reflect.StructField) bool {
	return logName.MatchString(normalized(field.Name)) && isLog.fits(field)
}}

func entryFields(log reflect.Type) (term, command path) {
	isCommand := func(field reflect.StructField) bool { return field.Type.Kind() == reflect.Interface }
	isTerm := func(field reflect.StructField) bool {
		return named(entryTermName).fits(field) && !otherTermName.MatchString(normalized(field.Name))
	}
	return pathTo(log.Elem(), filter{"entry term", isTerm}), pathTo(log.Elem(), filter{"command", isCommand})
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

// findFirst returns the field that matches the earliest of the names.
func findFirst(value any, match func(*regexp.Regexp) filter, names []*regexp.Regexp) (field reflect.Value) {
	for _, name := range names {
		if field = find(value, match(name)); field.IsValid() {
			break
		}
	}
	return field
}

// privateField returns a settable field of the struct that pointer refers to.
func privateField(pointer reflect.Value, name string) reflect.Value {
	return exposed(pointer.Elem().FieldByName(name))
}

func exposed(field reflect.Value) reflect.Value {
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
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
