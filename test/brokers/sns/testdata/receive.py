"""Receives N messages from each queue with boto3, and prints what from_sqs makes of them."""

import base64
import json
import sys

import boto3

import postrider

sqs = boto3.client("sqs")
n, *queues = sys.argv[1:]
everything = {}
for queue in queues:
    url = sqs.get_queue_url(QueueName=queue)["QueueUrl"]
    got = everything[queue] = {}
    while len(got) < int(n):
        answer = sqs.receive_message(
            QueueUrl=url, MaxNumberOfMessages=10, WaitTimeSeconds=1, MessageAttributeNames=["All"]
        )
        for m in map(postrider.from_sqs, answer.get("Messages", [])):
            got[str(m.id)] = {
                "id": str(m.id),
                "topic": m.topic,
                "key": m.key,
                "type": m.type,
                "contentType": m.content_type,
                "headers": dict(m.headers),
                "payload": base64.b64encode(m.payload).decode(),
            }
print(json.dumps(everything))
