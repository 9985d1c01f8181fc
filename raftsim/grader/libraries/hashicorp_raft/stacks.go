package main

// This file finds where goroutines are in the library's code.

import (
	"fmt"
	"path"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

const (
	libraryPrefix = "github.com/hashicorp/raft."
	maxStackBytes = 16 << 20
)

type callStack [12]uintptr

var (
	places         = map[callStack]string{}
	goroutineState = regexp.MustCompile(`^goroutine \d+ [^\[]*\[([^\],(]+)`)
	stackFrame     = regexp.MustCompile(`(?m)^(\S+)\(.*\)\n\t(.*:\d+)`)
)

func callers() (stack callStack) {
	runtime.Callers(3, stack[:])
	return stack
}

// libraryPlace describes the library's frames on the current stack, or returns "" if there are none.
func libraryPlace() string { return callers().libraryPlace() }

func (stack callStack) libraryPlace() string {
	if place, isKnown := places[stack]; isKnown {
		return place
	}
	var lines []string
	frames := runtime.CallersFrames(stack[:])
	for hasMore := true; hasMore; {
		var frame runtime.Frame
		frame, hasMore = frames.Next()
		lines = appendFrame(lines, frame.Function, fmt.Sprintf("%s:%d", frame.File, frame.Line))
	}
	places[stack] = strings.Join(lines, ", called from ")
	return places[stack]
}

func appendFrame(lines []string, function, location string) []string {
	name, isLibrary := strings.CutPrefix(function, libraryPrefix)
	if !isLibrary || strings.Contains(name, "goFunc") {
		return lines
	}
	return append(lines, path.Base(location)+" in "+strings.TrimPrefix(name, "(*Raft)."))
}

// stuckGoroutines lists the library's goroutines that are blocked, with one line for each distinct stack. It omits
// those that are in a select statement or an RPC, because that's where a healthy server's goroutines wait.
func stuckGoroutines() string {
	buffer := make([]byte, maxStackBytes)
	var stuck []string
	for text := range strings.SplitSeq(string(buffer[:runtime.Stack(buffer, true)]), "\n\n") {
		header := goroutineState.FindStringSubmatch(text)
		if header == nil || strings.HasPrefix(header[1], "select") || strings.Contains(text, "(*transport).call(") {
			continue
		}
		var lines []string
		for _, frame := range stackFrame.FindAllStringSubmatch(text, -1) {
			lines = appendFrame(lines, frame[1], frame[2])
		}
		line := fmt.Sprintf("goroutine [%s]: %s", strings.TrimSpace(header[1]), strings.Join(lines, ", called from "))
		if len(lines) > 0 && !slices.Contains(stuck, line) {
			stuck = append(stuck, line)
		}
	}
	return strings.Join(stuck, "\n")
}
