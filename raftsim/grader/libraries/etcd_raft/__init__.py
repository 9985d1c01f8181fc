"""The adapter for etcd-io/raft, which is a Go program. `main.go` describes it."""
