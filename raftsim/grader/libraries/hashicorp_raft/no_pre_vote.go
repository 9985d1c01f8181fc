//go:build !prevote

package main

// Releases before v1.7.0 don't have pre-vote.

import "github.com/hashicorp/raft"

func setPreVote(*raft.Config, bool) {}

func describePreVote(any) map[string]any { return nil }
