package analytics

import "github.com/postrider/postrider/config"

// statements are the service's SQL for one kind of database.
type statements struct {
	addToMinute, addToCustomer                  string
	selectMinutes, selectCustomers, selectTotal string
}

func statementsFor(kind string) statements {
	add, limit := addOnConflict, ` LIMIT $1`
	if kind == config.MySQL {
		add, limit = addOnDuplicate, ` LIMIT ?`
	}
	return statements{
		addToMinute:   add("analytics_minutes", "minute"),
		addToCustomer: add("analytics_customers", "customer_id"),
		selectMinutes: `SELECT minute, orders, cents_high, cents_low FROM analytics_minutes ORDER BY minute DESC` + limit,
		// What is carried from the low part to the high one decides the order.
		selectCustomers: `SELECT customer_id, orders, cents_high, cents_low FROM analytics_customers
ORDER BY cents_high + (cents_low >> 32) DESC, cents_low % 4294967296 DESC, customer_id` + limit,
		selectTotal: `SELECT coalesce(sum(orders), 0), coalesce(sum(cents_high), 0), coalesce(sum(cents_low), 0) FROM analytics_minutes`,
	}
}

// addOnConflict adds an order to a row on PostgreSQL and SQLite.
func addOnConflict(table, key string) string {
	return `INSERT INTO ` + table + ` AS old (` + key + `, orders, cents_high, cents_low) VALUES ($1, 1, $2, $3)
ON CONFLICT (` + key + `) DO UPDATE SET
	orders = old.orders + 1, cents_high = old.cents_high + excluded.cents_high, cents_low = old.cents_low + excluded.cents_low`
}

// addOnDuplicate does the same on MySQL and MariaDB.
func addOnDuplicate(table, key string) string {
	return `INSERT INTO ` + table + ` (` + key + `, orders, cents_high, cents_low) VALUES (?, 1, ?, ?)
ON DUPLICATE KEY UPDATE
	orders = orders + 1, cents_high = cents_high + VALUES(cents_high), cents_low = cents_low + VALUES(cents_low)`
}
