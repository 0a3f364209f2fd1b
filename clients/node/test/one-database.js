// These tests share a process and a database. `reset` comes first, because a later worker stops without releasing its leases.
import './reset.test.js';
import './cron.test.js';
import './give-up.test.js';
import './middleware.test.js';
