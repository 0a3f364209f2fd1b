package trigger_test

func testSequence(f *fixture) {
	f.exec(orders + captureOrders)
	// Migration tools drop the relations that their model lacks.
	f.wants(`SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace ORDER BY 1`, "orders | orders_pkey")

	f.try("a writer cannot pretend that a restore is running", func(f *fixture) {
		f.fails(`SELECT setval('postrider.capture_last', 0, false)`, "permission denied")
		f.sends(`SELECT postrider.capture_lastval(NULL); SET LOCAL check_function_bodies = off; INSERT INTO orders VALUES (1)`, `created 1 {"id":1,"status":null}`)
	})

	// This is the state after a schema-only dump.
	f.become(superuser)
	f.exec(`SELECT setval('postrider.capture_last', 0, false); TRUNCATE postrider.meta`)
	f.sends(`SET session_replication_role = replica; INSERT INTO orders VALUES (2)`)
	f.install()
	f.sends(`INSERT INTO orders VALUES (3)`, `created 3 {"id":3,"status":null}`)
}
