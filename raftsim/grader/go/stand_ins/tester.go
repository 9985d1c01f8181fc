// This file replaces the tester1 package in the labs from 2025 onward. It prints annotations as log lines.

package tester

import (
	"fmt"
	"time"
)

func Annotate(tag, title, details string)                         { fmt.Println(tag, title, details) }
func AnnotatePoint(tag, title, details string)                    { Annotate(tag, title, details) }
func AnnotatePointColor(tag, title, details, color string)        { Annotate(tag, title, details) }
func AnnotateContinuous(tag, title, details string)               { Annotate(tag, title, details) }
func AnnotateContinuousColor(tag, title, details, color string)   { Annotate(tag, title, details) }
func AnnotateContinuousEnd(tag string)                            {}
func AnnotateInterval(tag string, _ int64, title, details string) { Annotate(tag, title, details) }
func AnnotateIntervalColor(tag string, _ int64, title, details, color string) {
	Annotate(tag, title, details)
}
func AnnotateInfo(title, details string)                       { fmt.Println(title, details) }
func AnnotateInfoInterval(_ int64, title, details string)      { AnnotateInfo(title, details) }
func PostAnnotatorInfoInterval(_ int64, title, details string) { AnnotateInfo(title, details) }
func GetAnnotatorTimestamp() int64                             { return GetAnnotateTimestamp() }
func GetAnnotateTimestamp() int64                              { return time.Now().UnixNano() }
