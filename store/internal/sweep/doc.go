// Package sweep pages through a store's tables for retention. It decides which page comes next, and
// when to look again at messages that could not be deleted before. The store decides which rows of a
// page may go, and deletes them. The types are not safe for concurrent use.
package sweep
