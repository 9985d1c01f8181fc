package raftsim

// This file has the rules that the lab's labrpc and labgob packages apply to every RPC.

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"reflect"
	"strings"
)

// A link carries RPCs to one peer. It returns the encoded reply, or false if there was none.
type link func(method string, args any, content []byte) ([]byte, bool)

var (
	checkedTypes = map[reflect.Type]bool{}
	warnings     = map[string]bool{}
	onWarning    = func(text string) { fmt.Println(text) }
)

// Call replaces the body of labrpc's ClientEnd.Call. endname is the field in which callMake stored the link.
func Call(endname any, serviceMethod string, args, reply any) bool {
	method := checkCall(serviceMethod, args)
	content, ok := endname.(link)(method, args, encode(args, place))
	if !ok {
		return false
	}
	if value := reflect.ValueOf(reply); value.Kind() == reflect.Pointer && hasScalarSet(value.Elem()) {
		warn("labgob warning: the reply passed to " + serviceMethod + " isn't empty, so it may keep old values")
	}
	if err := decode(content, reply); err != nil {
		fail(place(), "labrpc can't decode the reply to %s into %T: %v", serviceMethod, reply, err)
	}
	return true
}

// checkCall fails if labrpc couldn't dispatch this RPC, and otherwise returns the name of the handler.
func checkCall(serviceMethod string, args any) string {
	dot := strings.LastIndex(serviceMethod, ".")
	service, name := serviceMethod[:max(dot, 0)], serviceMethod[dot+1:]
	if raftType == nil { // Make hasn't returned yet
		return name
	}
	if expected := pointee(raftType).Name(); service != expected {
		fail(place(), "an RPC calls %q, but labrpc only knows the service %q, as in \"%[2]s.%s\"", serviceMethod, expected, name)
	}
	method, exists := raftType.MethodByName(name)
	if !exists {
		fail(place(), "an RPC calls %s, but %s has no exported method with that name", serviceMethod, service)
	}
	handler := method.Type
	if handler.NumIn() != 3 || handler.In(2).Kind() != reflect.Pointer || handler.NumOut() != 0 {
		fail(methodPlace(name), "labrpc ignores %s, because a handler must take arguments and a reply pointer and return nothing", serviceMethod)
	}
	// Since 2026, labrpc decodes the arguments into whichever type the handler takes.
	if args == nil || year < 2026 && !reflect.TypeOf(args).AssignableTo(handler.In(1)) {
		fail(place(), "an RPC passes %T to %s, which takes %v, so labrpc would panic", args, serviceMethod, handler.In(1))
	}
	return name
}

// A handlerCall is an RPC that has reached a server.
type handlerCall struct {
	name                 string
	handler, args, reply reflect.Value
}

func newHandlerCall(server raft, name string, content []byte) handlerCall {
	handler := reflect.ValueOf(server).MethodByName(name)
	args := reflect.New(handler.Type().In(0))
	if err := decode(content, args.Interface()); err != nil {
		fail(methodPlace(name), "labrpc can't decode the arguments of %s: %v", name, err)
	}
	return handlerCall{name, handler, args.Elem(), reflect.New(handler.Type().In(1).Elem())}
}

// run calls the handler and returns its encoded reply.
func (call handlerCall) run() []byte {
	call.handler.Call([]reflect.Value{call.args, call.reply})
	return encode(call.reply.Interface(), func() string { return methodPlace(call.name) })
}

func encode(value any, place func() string) []byte {
	checkExported(reflect.TypeOf(value))
	var content bytes.Buffer
	if err := gob.NewEncoder(&content).Encode(value); err != nil {
		fail(place(), "labrpc can't encode %T: %v", value, err)
	}
	return content.Bytes()
}

func decode(content []byte, into any) error {
	return gob.NewDecoder(bytes.NewReader(content)).Decode(into)
}

// checkExported warns about fields that gob silently omits. As in the lab, that alone isn't a failure.
func checkExported(kind reflect.Type) {
	if kind == nil || checkedTypes[kind] {
		return
	}
	checkedTypes[kind] = true
	switch kind.Kind() {
	case reflect.Struct:
		for i := range kind.NumField() {
			field := kind.Field(i)
			if !field.IsExported() {
				warn(fmt.Sprintf("labgob error: lower-case field %s of %s is never sent in an RPC", field.Name, kind.Name()))
				continue
			}
			checkExported(field.Type)
		}
	case reflect.Slice, reflect.Array, reflect.Pointer, reflect.Map:
		checkExported(kind.Elem())
	}
}

// hasScalarSet reports whether a struct has a nonzero field, which gob won't overwrite with a zero.
func hasScalarSet(value reflect.Value) bool {
	for i := 0; value.Kind() == reflect.Struct && i < value.NumField(); i++ {
		if field := value.Field(i); field.Kind() <= reflect.Float64 && !field.IsZero() {
			return true
		}
	}
	return false
}

func warn(text string) {
	if !warnings[text] {
		warnings[text] = true
		onWarning(text)
	}
}
