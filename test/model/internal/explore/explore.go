// Package explore visits every state of the small models below test/model.
package explore

import "slices"

// Model is a set of states, and the steps between them. No field may be nil.
type Model[State comparable, Step any] struct {
	Start State
	// AppendSteps appends everything that can happen next.
	AppendSteps func(steps []Step, from State) []Step
	// Outcome says where a step leads, and which promise it breaks, if any. Progress must not depend on a
	// step with luck.
	Outcome func(*Step) (to State, luck bool, broken string)
	// Finished reports whether nothing is left to do. Each state must lead to such a state without luck.
	// Otherwise the broken promise is Stuck.
	Finished func(*State) bool
	Stuck    string
	// Describe returns a step's line in a counter-example.
	Describe func(*Step) string
}

// node is a visited state, with the step that first led to it.
type node[Step any] struct {
	step    Step
	parent  int32
	sources []int32 // the nodes that lead here without luck
}

// Explore visits every state, breadth first. It returns the first broken promise, if there is one,
// and a shortest way to it.
func (m Model[State, Step]) Explore() (states int, broken, way string) {
	nodes, ids := []*node[Step]{{}}, map[State]int32{m.Start: 0}
	var steps []Step
	var finished []int32
	for at, queue := int32(0), []State{m.Start}; len(queue) > 0; at, queue = at+1, queue[1:] {
		if m.Finished(&queue[0]) {
			finished = append(finished, at)
		}
		steps = m.AppendSteps(steps[:0], queue[0])
		for i := range steps {
			to, luck, broken := m.Outcome(&steps[i])
			if broken != "" {
				return len(nodes), broken, m.wayTo(&node[Step]{step: steps[i], parent: at}, nodes)
			}
			id, known := ids[to]
			if !known {
				id = int32(len(nodes))
				ids[to] = id
				nodes, queue = append(nodes, &node[Step]{step: steps[i], parent: at}), append(queue, to)
			}
			if !luck {
				nodes[id].sources = append(nodes[id].sources, at)
			}
		}
	}
	if id := slices.Index(leadTo(finished, nodes), false); id >= 0 {
		return len(nodes), m.Stuck, m.wayTo(nodes[id], nodes)
	}
	return len(nodes), "", ""
}

// leadTo reports for each node whether it leads to one of the goals without luck.
func leadTo[Step any](goals []int32, nodes []*node[Step]) []bool {
	leads := make([]bool, len(nodes))
	for ; len(goals) > 0; goals = goals[1:] {
		if id := goals[0]; !leads[id] {
			leads[id] = true
			goals = append(goals, nodes[id].sources...)
		}
	}
	return leads
}

func (m Model[State, Step]) wayTo(n *node[Step], nodes []*node[Step]) (way string) {
	for ; n != nodes[0]; n = nodes[n.parent] {
		way = m.Describe(&n.step) + "\n" + way
	}
	return way
}
