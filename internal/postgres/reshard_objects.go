package postgres

import (
	"context"
	"maps"
	"regexp"
	"strings"
)

// This file creates and replaces the objects that depend on the number of shards.

const (
	// createChildSQL is for the child's placeholders. It copies the parent's defaults, constraints and indexes.
	createChildSQL = `CREATE SEQUENCE {seq} AS bigint INCREMENT 1 MINVALUE 1 START 1 CACHE 1 NO CYCLE;
		CREATE TABLE {log} (LIKE {parent} INCLUDING ALL);
		ALTER TABLE {log} ALTER seq SET DEFAULT nextval(CASE WHEN pg_current_xact_id() IS NOT NULL THEN {seqname}::regclass END);
		ALTER SEQUENCE {seq} OWNED BY {log}.seq`

	// These queries return statements that make the relation $2 like the relation $1.
	copyStorageSQL = `SELECT format('ALTER TABLE %s OWNER TO %s', $2::text, relowner::regrole) FROM pg_class WHERE oid = $1::text::regclass
		UNION ALL SELECT format('ALTER TABLE %s SET TABLESPACE %I', $2::text, spcname)
			FROM pg_class AS c JOIN pg_tablespace AS t ON t.oid = reltablespace WHERE c.oid = $1::text::regclass
		UNION ALL SELECT format('ALTER TABLE %s SET (%s%I = %L)', $2::text, CASE WHEN c.relkind = 't' THEN 'toast.' END, option_name, option_value)
			FROM pg_class AS parent JOIN pg_class AS c ON c.oid IN (parent.oid, parent.reltoastrelid), pg_options_to_table(c.reloptions)
			WHERE parent.oid = $1::text::regclass`

	// copyGrantsSQL first revokes what default privileges have granted.
	copyGrantsSQL = `SELECT format(statement, $2::text, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, privilege_type, columns,
			CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END)
		FROM (SELECT 1, 'REVOKE ALL ON %s FROM %s', '', relowner, (aclexplode(relacl)).* FROM pg_class WHERE oid = $2::text::regclass
			UNION ALL SELECT 2, 'GRANT %3$s %4$s ON %1$s TO %2$s %5$s', granted.columns, relowner, (aclexplode(granted.acl)).* FROM pg_class AS c,
				LATERAL (SELECT '', relacl UNION ALL SELECT format('(%I)', attname), attacl FROM pg_attribute WHERE attrelid = c.oid AND NOT attisdropped) AS granted (columns, acl)
				WHERE oid = $1::text::regclass
		) AS changes (step, statement, columns, owner) WHERE grantee <> owner ORDER BY step`

	// viewOptionsSQL returns the statements that give the view $1 its present options, which CREATE OR REPLACE drops.
	viewOptionsSQL = `SELECT format('ALTER VIEW %s SET (%I = %L)', $1::text, option_name, option_value) FROM pg_class, pg_options_to_table(reloptions) WHERE oid = $1::text::regclass`

	recordCountSQL = `CREATE DOMAIN {s}.{type} AS text; REVOKE ALL ON TYPE {s}.{type} FROM PUBLIC;
		UPDATE {s}.meta SET value = '{to}' WHERE name = 'shards'`

	// isPinSQL is true for a function that a split of 0.7.0 has added. Its trigger on meta pins the number of shards.
	isPinSQL = `(proname = 'keep_shards' AND strpos(prosrc, 'NEW.value := TG_ARGV[0]') > 0)`
	// dropPinSQL returns the statement that drops both from the schema $1.
	dropPinSQL = `SELECT format('DROP FUNCTION %s CASCADE', oid::regprocedure) FROM pg_proc WHERE pronamespace = $1::text::regnamespace AND ` + isPinSQL

	// isAddedSQL is true for the functions in pg_proc that a split has added, and not for an application's with the same names.
	isAddedSQL = `(` + isForwardSQL + ` OR ` + isPinSQL + `)`

	// sameOwnerSQL returns the statement that gives the object $2, such as "DOMAIN name", to the owner of the table $1.
	sameOwnerSQL = `SELECT format('ALTER %s OWNER TO %s', $2::text, relowner::regrole) FROM pg_class WHERE oid = $1::text::regclass`

	// publicationsSQL returns a statement for each publication that names a parent in $1, to add the children in $2.
	publicationsSQL = `SELECT format('ALTER PUBLICATION %I ADD TABLE %s', pubname, string_agg(pair.child, ', ' ORDER BY pair.place))
		FROM unnest($1::text[], $2::text[]) WITH ORDINALITY AS pair (parent, child, place)
		JOIN pg_publication_rel ON prrelid = pair.parent::regclass JOIN pg_publication AS p ON p.oid = prpubid
		WHERE pg_has_role(pubowner, 'USAGE') = $3 GROUP BY pubname ORDER BY pubname`
)

func (s *split) createChildren(ctx context.Context) error {
	for child := s.from; child < s.Shards; child++ {
		if err := s.createChild(ctx, child%s.from, child); err != nil {
			return err
		}
	}
	return nil
}

// recordCount stores the new number of shards.
func (s *split) recordCount(ctx context.Context) error {
	if err := s.execResults(ctx, dropPinSQL, s.schema.Quoted()); err != nil {
		return err
	}
	record := LaterCountType(s.Shards)
	if err := s.exec(ctx, s.parentSQL(strings.ReplaceAll(recordCountSQL, "{type}", record), 0)); err != nil {
		return err
	}
	return s.giveToOwner(ctx, "DOMAIN "+s.schema.Table(record))
}

// giveToOwner gives an object to the owner of the message tables.
func (s *split) giveToOwner(ctx context.Context, object string) error {
	return s.execResults(ctx, sameOwnerSQL, s.schema.Log(0), object)
}

func (s *split) createChild(ctx context.Context, parent, child int) error {
	before, after, _ := strings.Cut(createChildSQL, "{parent}")
	if err := s.exec(ctx, s.schema.LogSQL(before, child)+s.schema.Log(parent)+s.schema.LogSQL(after, child)); err != nil {
		return err
	}
	if err := s.execResults(ctx, copyStorageSQL, s.schema.Log(parent), s.schema.Log(child)); err != nil {
		return err
	}
	if err := s.execResults(ctx, copyGrantsSQL, s.schema.Log(parent), s.schema.Log(child)); err != nil {
		return err
	}
	return s.execResults(ctx, copyGrantsSQL, s.schema.LogSequence(parent), s.schema.LogSequence(child))
}

// functions returns the functions that depend on the number of shards, by signature.
func (s *split) functions() (map[string]function, error) {
	h, err := knownMigrations()
	if err != nil {
		return nil, err
	}
	before, err := h.functions(s.schema, s.from)
	if err != nil {
		return nil, err
	}
	after, err := h.functions(s.schema, s.Shards)
	maps.DeleteFunc(after, func(signature string, f function) bool { return before[signature].definition == f.definition })
	return after, err
}

// differingFunctions returns those of these functions that are not defined as for so many shards, by oid.
func (s *split) differingFunctions(ctx context.Context, shards int) (map[uint32]changedFunction, error) {
	h, err := knownMigrations()
	if err != nil {
		return nil, err
	}
	dependent, err := s.functions()
	if err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for _, f := range dependent {
		names[f.name] = true
	}
	changed, err := h.changedFunctions(ctx, s.tx, s.schema, shards)
	maps.DeleteFunc(changed, func(_ uint32, f changedFunction) bool { return !names[f.name] })
	return changed, err
}

func (s *split) replaceFunctions(ctx context.Context) error {
	outdated, err := s.differingFunctions(ctx, s.Shards)
	if err != nil {
		return err
	}
	for oid, f := range outdated {
		if err := f.restore(ctx, s.tx, oid); err != nil {
			return err
		}
	}
	return nil
}

var viewDefinition = regexp.MustCompile(`(?ms)^CREATE OR REPLACE VIEW .*?;$`)

// viewSQL returns the statements that replace the view messages.
func (s *split) viewSQL(ctx context.Context) (string, error) {
	h, err := knownMigrations()
	if err != nil {
		return "", err
	}
	options, err := s.texts(ctx, viewOptionsSQL, s.schema.Table("messages"))
	if err != nil {
		return "", err
	}
	var view string
	for i := len(h) - 1; view == ""; i-- {
		sql, err := h[i].sql(s.schema, s.Shards)
		if err != nil {
			return "", err
		}
		view = viewDefinition.FindString(sql)
	}
	return view + strings.Join(options, "; "), nil
}

// addTriggers comes after the messages have moved, so that it fires for none of them.
func (s *split) addTriggers(ctx context.Context) error {
	for child := s.from; child < s.Shards; child++ {
		if err := s.exec(ctx, s.schema.LogSQL(commitTriggerSQL, child)); err != nil {
			return err
		}
	}
	return nil
}

// publicationChanges returns the statements for the publications that this role owns, or for the others.
func (s *split) publicationChanges(ctx context.Context, owned bool) ([]string, error) {
	var parents, children []string
	for child := s.from; child < s.Shards; child++ {
		parents = append(parents, s.schema.Log(child%s.from))
		children = append(children, s.schema.Log(child))
	}
	return s.texts(ctx, publicationsSQL, parents, children, owned)
}

// publishChildren comes after the messages have moved, so that they are not published again.
func (s *split) publishChildren(ctx context.Context) error {
	statements, err := s.publicationChanges(ctx, true)
	if err != nil || len(statements) == 0 {
		return err
	}
	return s.exec(ctx, strings.Join(statements, "; "))
}
