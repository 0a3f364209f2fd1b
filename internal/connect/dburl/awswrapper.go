package dburl

import (
	"slices"
	"strings"
)

// The AWS Advanced JDBC Wrapper (jdbc:aws-wrapper:) adds parameters to the URLs of PostgreSQL and MySQL:
// https://github.com/aws/aws-advanced-jdbc-wrapper

// WrapperPlugins is the parameter that lists the wrapper's plugins.
const WrapperPlugins = "wrapperPlugins"

// WrapperProblem and WrapperFix describe a value of WrapperPlugins that cannot be ignored.
const (
	WrapperProblem = "has a plugin in " + WrapperPlugins + " that may affect authentication or encryption"
	WrapperFix     = "remove the parameter. Instead of the plugin iam, write login=rds-iam"
)

// These only choose and monitor the application's connections.
var (
	routingPlugins = strings.Fields(`auroraConnectionTracker auroraStaleDns bg efm efm2 failover failover2 gdbFailover
		initialConnection readWriteSplitting`)
	routingParameters = strings.Fields(`bgdId clusterId clusterInstanceHostPattern failoverHomeRegion failoverMode
		failoverTimeoutMs globalClusterInstanceHostPatterns wrapperDialect wrapperLoggerLevel`)
)

// IsIgnorableWrapperParameter reports whether a parameter belongs to the wrapper and has no bearing on security.
func IsIgnorableWrapperParameter(name, value string) bool {
	if name != WrapperPlugins {
		return slices.Contains(routingParameters, name)
	}
	return !slices.ContainsFunc(strings.Split(value, ","), func(plugin string) bool {
		return plugin != "" && !slices.Contains(routingPlugins, strings.TrimSpace(plugin))
	})
}
