// Package awswrapper knows the URL parameters of the AWS Advanced JDBC Wrapper (jdbc:aws-wrapper:),
// for PostgreSQL and MySQL: https://github.com/aws/aws-advanced-jdbc-wrapper
package awswrapper

import (
	"slices"
	"strings"
)

// Plugins is the parameter that lists the wrapper's plugins.
const Plugins = "wrapperPlugins"

// Problem and Fix describe a value of Plugins that cannot be ignored.
const (
	Problem = "has a plugin in " + Plugins + " that may affect authentication or encryption"
	Fix     = "remove the parameter. Instead of the plugin iam, write login=rds-iam"
)

// These only choose and monitor the application's connections.
var (
	routingPlugins = strings.Fields(`auroraConnectionTracker auroraStaleDns bg efm efm2 failover failover2 gdbFailover
		initialConnection readWriteSplitting`)
	routingParameters = strings.Fields(`bgdId clusterId clusterInstanceHostPattern failoverHomeRegion failoverMode
		failoverTimeoutMs globalClusterInstanceHostPatterns wrapperDialect wrapperLoggerLevel`)
)

// Ignorable reports whether a parameter belongs to the wrapper and has no bearing on security.
func Ignorable(name, value string) bool {
	if name != Plugins {
		return slices.Contains(routingParameters, name)
	}
	return !slices.ContainsFunc(strings.Split(value, ","), func(plugin string) bool {
		return plugin != "" && !slices.Contains(routingPlugins, strings.TrimSpace(plugin))
	})
}
