// This file is used if the lab's persister.go is missing. It has the methods from every year of the lab.

package tester

type Persister struct{ raftstate, snapshot []byte }

func (ps *Persister) ReadRaftState() []byte { return append([]byte{}, ps.raftstate...) }
func (ps *Persister) ReadSnapshot() []byte  { return append([]byte{}, ps.snapshot...) }
func (ps *Persister) RaftStateSize() int    { return len(ps.raftstate) }
func (ps *Persister) SnapshotSize() int     { return len(ps.snapshot) }

func (ps *Persister) SaveRaftState(state []byte)                  { ps.Save(state, ps.snapshot) }
func (ps *Persister) SaveStateAndSnapshot(state, snapshot []byte) { ps.Save(state, snapshot) }

func (ps *Persister) Save(state, snapshot []byte) {
	ps.raftstate, ps.snapshot = append([]byte{}, state...), append([]byte{}, snapshot...)
}
