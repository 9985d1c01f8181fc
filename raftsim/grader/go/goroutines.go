package raftsim

// This file finds where the solution's goroutines are waiting.

import (
	"cmp"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

const maxStackBytes = 16 << 20

type goroutine struct{ state, place string }

var (
	goroutineHeader = regexp.MustCompile(`^goroutine (\d+) [^\[]*\[([^\],(]+)`)
	sourceLine      = regexp.MustCompile(`(?m)^\t.*:\d+`)
	stackFrame      = regexp.MustCompile(`(?m)^(\S+)\(.*\)\n\t(.*):(\d+)`)
)

func allStacks() string {
	buffer := make([]byte, maxStackBytes)
	return string(buffer[:runtime.Stack(buffer, true)])
}

// distinctStacks leaves out repeated stacks. After a deadlock, hundreds of RPC handlers may be waiting at the same line,
// and raftsim only keeps the end of a long report.
func distinctStacks() string {
	distinct, isListed := []string{}, map[string]bool{}
	for text := range strings.SplitSeq(allStacks(), "\n\n") {
		if lines := strings.Join(sourceLine.FindAllString(text, -1), ""); !isListed[lines] {
			distinct, isListed[lines] = append(distinct, text), true
		}
	}
	return strings.Join(distinct, "\n\n")
}

// goroutines lists a server's goroutines that are in the solution's code, oldest first.
func goroutines(server *incarnation) (found []goroutine) {
	for text := range strings.SplitSeq(allStacks(), "\n\n") {
		header := goroutineHeader.FindStringSubmatch(text)
		if header == nil {
			continue
		}
		if id, _ := strconv.ParseUint(header[1], 10, 64); (*incarnation)(runtime.OwnerOf(id)) != server {
			continue
		}
		var frames []runtime.Frame
		for _, match := range stackFrame.FindAllStringSubmatch(text, -1) {
			line, _ := strconv.Atoi(match[3])
			frames = append(frames, runtime.Frame{Function: match[1], File: match[2], Line: line})
		}
		state := strings.TrimSpace(header[2])
		if strings.Contains(text, "synctest.Loop(") {
			state = "busy loop"
		} else if strings.Contains(text, "synctest.Call(") {
			state = "RPC"
		}
		if place := describe(frames); place != "" {
			found = append(found, goroutine{state, place})
		}
	}
	return found
}

func (g goroutine) waitsForLock() bool { return strings.Contains(g.state, "Mutex") }

// deadlockPlace returns the most likely cause of a deadlock. That's a goroutine that's stuck on something other than
// the lock, or else the last place that acquired the lock.
func deadlockPlace(all []goroutine, marks marks) string {
	for _, state := range []string{"busy loop", "chan send", "sync.WaitGroup.Wait"} {
		if i := slices.IndexFunc(all, func(g goroutine) bool { return g.state == state }); i >= 0 {
			return all[i].place
		}
	}
	if holder := marks["lock"].String(); holder != "" && slices.ContainsFunc(all, goroutine.waitsForLock) {
		return cmp.Or(relockPlace(all, holder), holder)
	}
	if len(all) == 0 {
		return ""
	}
	return all[len(all)-1].place
}

// relockPlace returns the place where the function that holds the lock is waiting to acquire it again, or "".
func relockPlace(all []goroutine, holder string) string {
	location, _, _ := strings.Cut(holder, ", ")
	_, function, _ := strings.Cut(location, " in ")
	for _, g := range all {
		if g.waitsForLock() && !strings.HasPrefix(g.place, location) && strings.Contains(g.place+",", " in "+function+",") {
			return g.place
		}
	}
	return ""
}
