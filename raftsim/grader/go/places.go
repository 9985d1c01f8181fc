package raftsim

// This file finds the line of the solution that's responsible for a change, a message, or a wait.

import (
	"fmt"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
)

const maxFrames = 3 // maximum number of stack frames in a source location

// A stack is a call stack that's cheap to record. It's only converted to text when it's needed.
type stack [14]uintptr

// marks holds the stacks that last performed each kind of action, such as "commit" or "apply".
type marks map[string]stack

var (
	serverMarks = marks{} // used when the process runs a single server
	described   = map[stack]string{}
	kindsOf     = map[string][]string{}
	labFiles    = regexp.MustCompile(`/(labrpc|labgob|tester1|raftsim_main)/|/(persister|raftsim_hooks)\.go$`)
	lockWrapper = regexp.MustCompile(`(?i)\.(acquire|get|do|mu)?r?lock(mu|mutex)?$`) // its caller is the place that matters
	replyName   = regexp.MustCompile(`^(rep|res|out)|reply`)
	argsName    = regexp.MustCompile(`^(req|msg)|args?$`)
	markedNames = []struct {
		kind string
		name *regexp.Regexp
	}{
		{"role", regexp.MustCompile(`(state|role|status|identity|isleader)$`)},
		{"term", termNames[0]},
		{"vote", regexp.MustCompile(voteName.String() + `|^vote$`)},
		{"commit", commitName},
		{"log", logName},
		{"next", regexp.MustCompile(`^next`)},
	}
)

// At records the statement that's about to run. targets lists what it assigns to. It's "apply" for a send on applyCh,
// and "lock" when a lock has just been acquired.
func At(targets string) {
	kinds, isKnown := kindsOf[targets]
	if !isKnown {
		kinds = classify(targets)
		kindsOf[targets] = kinds
	}
	for _, kind := range kinds {
		ownMarks()[kind] = here()
	}
}

func classify(targets string) (kinds []string) {
	for target := range strings.SplitSeq(normalized(targets), ",") {
		parts := strings.Split(target, ".")
		owner, field := parts[0], parts[len(parts)-1]
		switch {
		case target == "apply" || target == "lock":
			kinds = append(kinds, target)
		case replyName.MatchString(owner):
			if grantNames[0].MatchString(field) || grantNames[1].MatchString(field) {
				kinds = append(kinds, "reply")
			}
		case !argsName.MatchString(owner):
			for _, marked := range markedNames {
				if marked.name.MatchString(field) {
					kinds = append(kinds, marked.kind)
				}
			}
		}
	}
	return kinds
}

func ownMarks() marks {
	if server := owner(); server != nil {
		return server.marks
	}
	return serverMarks
}

func here() (callers stack) {
	runtime.Callers(2, callers[:])
	return callers
}

func place() string { return here().String() }

// String describes the solution's frames, such as "raft.go:57 in persist, called from line 90 in Start".
func (callers stack) String() string {
	if text, isKnown := described[callers]; isKnown {
		return text
	}
	var frames []runtime.Frame
	for iterator, more := runtime.CallersFrames(callers[:]), true; more; {
		var frame runtime.Frame
		frame, more = iterator.Next()
		frames = append(frames, frame)
	}
	described[callers] = describe(frames)
	return described[callers]
}

func describe(frames []runtime.Frame) string {
	lines, last := []string{}, ""
	for _, frame := range frames {
		inLab := strings.HasPrefix(frame.File, filepath.Dir(solutionDir)+"/") && !strings.HasPrefix(frame.File, runtime.GOROOT()+"/")
		if !inLab || labFiles.MatchString(frame.File) || lockWrapper.MatchString(frame.Function) || len(lines) == maxFrames {
			continue
		}
		file, _ := filepath.Rel(solutionDir, frame.File)
		if file += ":"; frame.File == last {
			file = "line "
		}
		function := frame.Function[strings.LastIndex(frame.Function, "/")+1:]
		function = strings.TrimPrefix(function[strings.Index(function, ".")+1:], "(*Raft).")
		lines, last = append(lines, fmt.Sprint(file, frame.Line, " in ", function)), frame.File
	}
	return strings.Join(lines, ", called from ")
}

// methodPlace returns the place where one of Raft's exported methods is declared.
func methodPlace(name string) string {
	if method, exists := raftType.MethodByName(name); exists {
		return functionPlace(method.Func.Pointer())
	}
	return ""
}

func functionPlace(entry uintptr) string {
	function := runtime.FuncForPC(entry)
	file, line := function.FileLine(function.Entry())
	return describe([]runtime.Frame{{File: file, Line: line, Function: function.Name()}})
}
