"""Moves one message from a queue to another one, with AWS's extended client, and adds "!" to it."""

import sys

import boto3
import sqs_extended_client  # changes the clients of boto3

source, target, bucket = sys.argv[1:]
sqs = boto3.client("sqs")
sqs.large_payload_support = bucket
sqs.always_through_s3 = True
(message,) = sqs.receive_message(QueueUrl=source, WaitTimeSeconds=10)["Messages"]
sqs.send_message(QueueUrl=target, MessageBody=message["Body"] + "!")
