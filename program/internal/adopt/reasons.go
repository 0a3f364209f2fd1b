package adopt

import "slices"

// aboutColumn begins the reason for which a column's value is refused. The rehearsal recognizes it.
func aboutColumn(name string) string { return "column " + name + " " }

func (p *Plan) refuseRow(when, reason string) {
	if clause := "WHEN " + when + " THEN " + literal(reason); !slices.Contains(p.sql.Problems, clause) {
		p.sql.Problems = append(p.sql.Problems, clause)
	}
}
