package main

import (
	"maps"
	"slices"
)

// The library logs each change as a difference, while raftsim expects the resulting configuration. So the adapter works
// out the result when a change is appended, long before the library applies it.

type idSet = map[uint64]bool

type configuration struct {
	index                       uint64
	voters, outgoing, nonvoters idSet
	applied                     confState // what the library returned when it applied the change
}

// configurationCommand is a configuration in raftsim's format. Change is the entry's original data.
type configurationCommand struct {
	Voters    []string `json:"voters"`
	Outgoing  []string `json:"outgoing,omitempty"`
	Nonvoters []string `json:"nonvoters,omitempty"`
	Change    []byte   `json:"change,omitempty"`
}

var changeTypes = map[string]int32{
	"add_voter":    addNode,
	"promote":      addNode,
	"add_nonvoter": addLearner,
	"demote":       addLearner,
	"remove":       removeNode,
}

// changeMembership proposes changes that are valid in this server's configuration. Only a leader does so, because the
// library panics when it applies a change that has become invalid, such as the removal of the last voter.
func (s *server) changeMembership(requested [][2]string) {
	if s.role != "leader" {
		return
	}
	var change confChange
	if s.settings.AlwaysJoint {
		change.Transition = jointImplicit
	}
	for _, pair := range requested {
		change.Changes = append(change.Changes, singleChange{changeTypes[pair[0]], idOf(pair[1])})
	}
	_ = proposeChange(s.node, change) // the library may drop any proposal
}

func (s *server) applyChange(committed entry) {
	result := s.node.ApplyConfChange(decodeChange(committed.Data))
	s.configurations.at(committed.Index).applied = convert[confState](result)
}

// configurations holds the configuration that precedes the log, followed by the ones in the log.
type configurations []*configuration

func (all *configurations) reset(index uint64, state confState) {
	voters, nonvoters := setOf(state.Voters), setOf(state.Learners, state.LearnersNext)
	*all = configurations{{index, voters, setOf(state.VotersOutgoing), nonvoters, state}}
}

func (all *configurations) replace(from uint64, entries []entry) {
	*all = slices.DeleteFunc(*all, func(logged *configuration) bool { return logged.index >= from })
	for _, logged := range entries {
		if logged.Type != normalEntry {
			*all = append(*all, all.at(logged.Index).after(logged.Index, plainChange(decodeChange(logged.Data))))
		}
	}
}

func (all configurations) at(index uint64) *configuration {
	position := len(all) - 1
	for position > 0 && all[position].index > index {
		position--
	}
	return all[position]
}

// after returns the result of a change. An empty change leaves the joint configuration.
func (old *configuration) after(index uint64, change confChange) *configuration {
	next := &configuration{index: index, voters: maps.Clone(old.voters), nonvoters: maps.Clone(old.nonvoters)}
	if len(change.Changes) > 1 || change.Transition == jointImplicit {
		next.outgoing = old.voters
	}
	for _, single := range change.Changes {
		next.voters[single.NodeID] = single.Type == addNode
		next.nonvoters[single.NodeID] = single.Type == addLearner
	}
	return next
}

func (config *configuration) command(change []byte) configurationCommand {
	return configurationCommand{namesOf(config.voters), namesOf(config.outgoing), namesOf(config.nonvoters), change}
}

func initialConfState(voters []string) confState {
	var ids []uint64
	for _, name := range voters {
		ids = append(ids, idOf(name))
	}
	return confState{Voters: ids}
}

func setOf(groups ...[]uint64) idSet {
	set := idSet{}
	for _, group := range groups {
		for _, id := range group {
			set[id] = true
		}
	}
	return set
}

func namesOf(set idSet) []string {
	names := []string{}
	for id, isMember := range set {
		if isMember {
			names = append(names, nameOf(id))
		}
	}
	slices.Sort(names)
	return names
}
