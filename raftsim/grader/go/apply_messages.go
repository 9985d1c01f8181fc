package raftsim

// This file reads the messages that a solution sends on applyCh.

import (
	"reflect"
	"regexp"
)

type applyMsg struct {
	CommandValid, SnapshotValid               bool
	Command                                   any
	Snapshot                                  []byte
	CommandIndex, SnapshotTerm, SnapshotIndex int
}

// applyMsgNames has the other spellings of each field, for solutions that renamed it in the lab's tester too.
var applyMsgNames = map[string]*regexp.Regexp{
	"CommandValid":  regexp.MustCompile(`^(is)?(valid(command|cmd)|(command|cmd)?valid|command|cmd)$`),
	"Command":       regexp.MustCompile(`^(command|cmd)$`),
	"CommandIndex":  regexp.MustCompile(`^(command|cmd|log|entry)?(index|idx|id)$`),
	"SnapshotValid": regexp.MustCompile(`^(is)?(validsnap(shot)?|snap(shot)?valid)$`),
	"Snapshot":      regexp.MustCompile(`^snap(shot)?(data)?$`),
	"SnapshotTerm":  regexp.MustCompile(`^(snap(shot)?|lastincluded?)term$`),
	"SnapshotIndex": regexp.MustCompile(`^(snap(shot)?|lastincluded?)(index|idx|id)$`),
}

// readApplyMsg converts a solution's ApplyMsg. A missing field is an error, because its zero value would look like a bug
// elsewhere. The exception is that the 2020 lab leaves the fields for snapshots up to the student.
func readApplyMsg(value reflect.Value) (message applyMsg) {
	source, target := reflect.Indirect(value), reflect.ValueOf(&message).Elem()
	found := map[string]bool{}
	for i := range target.NumField() {
		wanted := target.Type().Field(i)
		if field := applyMsgField(source, wanted); field.IsValid() {
			target.Field(i).Set(field.Convert(wanted.Type))
			found[wanted.Name] = true
		}
	}
	required := []string{"CommandValid", "Command", "CommandIndex"}
	if message.SnapshotValid && year >= 2021 {
		required = append(required, "Snapshot", "SnapshotIndex")
	}
	for _, name := range required {
		if !found[name] {
			fail(serverMarks["apply"].String(), "ApplyMsg has no %s field, which the lab's tester reads", name)
		}
	}
	return message
}

// applyMsgField returns the field with the lab's name, or else the first one with another spelling of that name.
func applyMsgField(message reflect.Value, wanted reflect.StructField) reflect.Value {
	if field := message.FieldByName(wanted.Name); field.IsValid() && field.CanConvert(wanted.Type) {
		return field
	}
	for _, field := range reflect.VisibleFields(message.Type()) {
		isSpelling := field.IsExported() && applyMsgNames[wanted.Name].MatchString(normalized(field.Name))
		if isSpelling && field.Type.ConvertibleTo(wanted.Type) {
			return message.FieldByIndex(field.Index)
		}
	}
	return reflect.Value{}
}
