// `go test ./test/clients/node` prepares the database and runs this file. All tests share one process.
import './drivers.test.js';
import './messages.test.js';
import './webhook.test.js';
