// Package msk lets kafkabroker use the package mskiam without importing it, and the AWS SDK with it.
package msk

import "github.com/twmb/franz-go/pkg/sasl"

// Mechanism is nil unless the program imports mskiam.
var Mechanism sasl.Mechanism
