"""Enqueue with the recipe of docs/brokers/kafka.md, then read the record as an Avro consumer does."""

import os
import runpy
import sys

import psycopg
from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import SerializationContext

import postrider

recipe_file, broker, topic = sys.argv[1:]
recipe = runpy.run_path(recipe_file)
order = {"id": 2**40, "total": 12}
with psycopg.connect(os.environ["DATABASE_URL"]) as conn, conn.transaction():
    recipe["enqueue_order"](conn, order)

consumer = Consumer({"bootstrap.servers": broker, "group.id": topic, "enable.auto.commit": False})
consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
record = consumer.poll(300)
assert record is not None, "no record has arrived"
assert postrider.from_kafka(record).key == "\\x" + record.key().hex()
decode = AvroDeserializer(recipe["registry"])
assert decode(record.key(), SerializationContext("orders", "key")) == order["id"]
assert decode(record.value(), SerializationContext("orders", "value")) == order
