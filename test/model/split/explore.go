package split

import (
	"cmp"
	"fmt"
	"slices"
)

// node is a visited state, with the step that first led to it.
type node struct {
	step
	previous int32
	sources  []int32 // the nodes that lead here without luck
}

// explore visits every state, breadth first. It returns the first broken promise, if there is one,
// and a shortest way to it.
func (in instance) explore() (states int, broken, way string) {
	nodes, ids := []*node{{}}, map[state]int32{{}: 0}
	var steps []step
	var good []int32
	for at := int32(0); int(at) < len(nodes); at++ {
		if nodes[at].finished() {
			good = append(good, at)
		}
		steps = in.appendSteps(steps[:0], nodes[at].state)
		for _, s := range steps {
			if broken := cmp.Or(s.broken, s.check()); broken != "" {
				return len(nodes), broken, wayTo(&node{step: s, previous: at}, nodes)
			}
			id, known := ids[s.state]
			if !known {
				id = int32(len(nodes))
				ids[s.state] = id
				nodes = append(nodes, &node{step: s, previous: at})
			}
			if !s.luck {
				nodes[id].sources = append(nodes[id].sources, at)
			}
		}
	}
	canFinish := make([]bool, len(nodes))
	for ; len(good) > 0; good = good[1:] {
		if id := good[0]; !canFinish[id] {
			canFinish[id] = true
			good = append(good, nodes[id].sources...)
		}
	}
	if id := slices.Index(canFinish, false); id >= 0 {
		return len(nodes), stuck, wayTo(nodes[id], nodes)
	}
	return len(nodes), "", ""
}

func wayTo(n *node, nodes []*node) (way string) {
	for ; n != nodes[0]; n = nodes[n.previous] {
		way = fmt.Sprintf("%-58s parent: %s; child: %s\n", n.who+" "+n.what, n.describe(parent), n.describe(child)) + way
	}
	return way
}

// describe lists a shard's tail, its cursor and its committed rows.
func (s *state) describe(shard uint8) string {
	var unsettled []int
	for number, is := range s.cursors[shard].unsettled {
		if is {
			unsettled = append(unsettled, number)
		}
	}
	text := fmt.Sprintf("tail %d, cursor %d %v", s.tails[shard], s.cursors[shard].position, unsettled)
	for i, m := range s.messages {
		if m.stage == committed && m.shard == shard {
			text += fmt.Sprintf(", message %d at %d", i+1, m.number)
		}
	}
	return text
}
