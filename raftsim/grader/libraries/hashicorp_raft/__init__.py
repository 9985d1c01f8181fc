"""The adapter for hashicorp/raft, a Go program that starts in `main.go`."""
