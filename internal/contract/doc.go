// Package contract names what our packages expect of each other beyond the public API.
package contract
