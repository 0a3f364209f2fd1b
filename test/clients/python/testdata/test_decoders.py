"""The vectors for SQS and Kafka, in the types that the real clients deliver."""

import json
import unittest
from base64 import b64decode, b64encode
from dataclasses import fields

import aiokafka
import boto3
import confluent_kafka
from kafka.consumer.fetcher import ConsumerRecord
from vectors import VECTORS, received, to_bytes

import postrider


class Decoders(unittest.TestCase):
    def check(self, case, decode, given, **options):
        with self.subTest(case["name"], client=type(given)):
            if "refuse" in case:
                self.assertRaises(ValueError, decode, given, **options)
            else:
                self.assertEqual(decode(given, **options), received(case["message"]))

    def test_sqs(self):
        # It sends no request.
        sqs = boto3.resource("sqs", "us-east-1", aws_access_key_id="none", aws_secret_access_key="none")
        for case in VECTORS["sqs"]:
            given, options = case["delivery"], case.get("options", {})
            if not case.get("lambda"):
                for attribute in given.get("MessageAttributes", {}).values():
                    if "BinaryValue" in attribute:
                        attribute["BinaryValue"] = b64decode(attribute["BinaryValue"])
                resource = sqs.Message("queue", "receipt")
                resource.meta.data = given
                self.check(case, postrider.from_sqs, resource, **options)
                if case["name"].endswith("envelope of SNS"):
                    self.check(case, postrider.from_sqs, {"Sns": json.loads(given["Body"])}, **options)
            self.check(case, postrider.from_sqs, given, **options)

    def test_kafka(self):
        for case in VECTORS["kafka"]:
            d = case["delivery"]
            headers = [(name, to_bytes(value)) for name, value in d["headers"] or []]
            r = d | {"key": to_bytes(d["key"]), "value": to_bytes(d["value"]), "headers": headers}
            in_lambda = {name: b64encode(v).decode() if isinstance(v, bytes) else v for name, v in r.items()}
            in_lambda["headers"] = [{name: [(n + 128) % 256 - 128 for n in value or b""]} for name, value in headers]
            for record in (
                confluent_kafka.Message(**r),
                ConsumerRecord(**dict.fromkeys(ConsumerRecord._fields) | r),
                aiokafka.ConsumerRecord(**{f.name: None for f in fields(aiokafka.ConsumerRecord)} | r),
                in_lambda,
            ):
                self.check(case, postrider.from_kafka, record, id_header=case.get("options", {}).get("idHeader", ""))

    def test_what_is_no_message(self):
        error = confluent_kafka.Message(error=confluent_kafka.KafkaError(confluent_kafka.KafkaError._PARTITION_EOF))
        self.assertRaisesRegex(ValueError, "not a record", postrider.from_kafka, error)
        parsed = ConsumerRecord(**dict.fromkeys(ConsumerRecord._fields) | {"value": {"a": 1}})
        self.assertRaisesRegex(TypeError, "deserializers", postrider.from_kafka, parsed)
        self.assertRaisesRegex(ValueError, "not one message", postrider.from_sqs, {"Records": []})
