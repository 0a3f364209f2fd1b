// `go test ./test/clients/node` prepares the database and runs this file. All tests share one process.
import './batches.test.js';
import './cli.test.js';
import './constraints.test.js';
import './drivers.test.js';
import './helpers.test.js';
import './limits.test.js';
import './long-numbers.test.js';
import './messages.test.js';
import './order.test.js';
import './outage.test.js';
import './payloads.test.js';
import './recipes.test.js';
import './round-trips.test.js';
import './webhook.test.js';
