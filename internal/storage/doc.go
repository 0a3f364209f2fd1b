// Package storage has the contract between the relay and the stores: [Store], [Lease], and the values that they
// exchange. It is private, and changes freely. Package admin has the contract for operators.
//
// The packages in its folder have what several stores share. sqlstore is most of the stores for MySQL and SQLite.
package storage
