// Package awsmsg holds what the brokers for SQS, SNS and EventBridge share. It
//
//   - converts a message to a body and attributes or to an event, and back
//   - checks the names of destinations, which may be templates
//   - splits messages into requests and gives each message its own result
//   - classifies the errors of AWS, also those of DynamoDB and S3
package awsmsg
