package topics

import (
	"cmp"
	"fmt"
	"slices"
)

// node is a visited state, with the step that first led to it.
type node struct {
	step
	parent  int32
	sources []int32 // the nodes that lead here without luck
}

// explore visits every state, breadth first. It returns the first broken promise, if there is one,
// and a shortest way to it.
func (in *instance) explore() (states int, broken, way string) {
	var start state
	nodes, ids := []*node{{step: step{state: start}}}, map[state]int32{start: 0}
	var steps []step
	var good []int32
	for at := int32(0); int(at) < len(nodes); at++ {
		if in.settled(&nodes[at].state) {
			good = append(good, at)
		}
		steps = in.appendSteps(steps[:0], nodes[at].state)
		for _, s := range steps {
			if s.broken = cmp.Or(s.broken, in.check(&s.state)); s.broken != "" {
				return len(nodes), s.broken, wayTo(&node{step: s, parent: at}, nodes)
			}
			id, known := ids[s.state]
			if !known {
				id = int32(len(nodes))
				ids[s.state], nodes = id, append(nodes, &node{step: s, parent: at})
			}
			if !s.luck {
				nodes[id].sources = append(nodes[id].sources, at)
			}
		}
	}
	canSettle := make([]bool, len(nodes))
	for ; len(good) > 0; good = good[1:] {
		if id := good[0]; !canSettle[id] {
			canSettle[id], good = true, append(good, nodes[id].sources...)
		}
	}
	if id := slices.Index(canSettle, false); id >= 0 {
		return len(nodes), stuck, wayTo(nodes[id], nodes)
	}
	return len(nodes), "", ""
}

func wayTo(n *node, nodes []*node) (way string) {
	for ; n != nodes[0]; n = nodes[n.parent] {
		way = fmt.Sprintf("%s %d %s; the cursor is %+v\n", n.who, n.which+1, n.what, n.cursor) + way
	}
	return way
}
