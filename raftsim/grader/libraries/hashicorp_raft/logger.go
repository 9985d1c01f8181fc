package main

// This file forwards the library's log lines to raftsim, which adds the time and the server name.

import (
	"os"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

type logger struct{ hclog.Logger }

func newLogger() logger {
	return logger{hclog.New(&hclog.LoggerOptions{Output: os.Stderr, Level: hclog.Debug, DisableTime: true})}
}

func (l logger) Debug(message string, fields ...any) { l.write(hclog.Debug, message, fields) }
func (l logger) Info(message string, fields ...any)  { l.write(hclog.Info, message, fields) }
func (l logger) Warn(message string, fields ...any)  { l.write(hclog.Warn, message, fields) }
func (l logger) Error(message string, fields ...any) { l.write(hclog.Error, message, fields) }

func (l logger) write(level hclog.Level, message string, fields []any) {
	for i, field := range fields { // a memory address would differ between two runs of the same seed
		switch pointer := field.(type) {
		case *raft.ServerID:
			fields[i] = *pointer
		case *raft.ServerAddress:
			fields[i] = *pointer
		}
	}
	l.Log(level, message, fields...)
	maybeStall()
}
