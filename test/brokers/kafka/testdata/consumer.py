"""A consumer with the Kafka client that its argument names.

At the message STOP_ID it waits at the point STOP_AT, until the test kills it.
"""

import asyncio
import json
import os
import signal
import sys
import time

import psycopg

import postrider

BROKER, TOPIC, GROUP = os.environ["BROKER"], os.environ["TOPIC"], os.environ["GROUP"]
STOP_ID, STOP_AT = os.environ["STOP_ID"], os.environ["STOP_AT"]


def confluent_kafka():
    """Yields records, and commits the offset of each when the next one is asked for."""
    from confluent_kafka import Consumer, KafkaException, TopicPartition

    consumer = Consumer(
        {
            "bootstrap.servers": BROKER,
            "group.id": GROUP,
            "enable.auto.commit": False,
            "auto.offset.reset": "earliest",
            "enable.metrics.push": False,
        }
    )
    consumer.assign([TopicPartition(TOPIC, 0)])
    while True:
        record = consumer.poll(1)
        if record is None:
            continue
        if record.error():
            print(record.error(), flush=True)
            continue
        yield record
        while True:
            try:
                consumer.commit(record, asynchronous=False)
                break
            except KafkaException as error:  # a broker that has stalled is no coordinator for a while
                print(error, flush=True)
                time.sleep(0.2)


def kafka_python():
    """Like confluent_kafka."""
    from kafka import KafkaConsumer, TopicPartition

    consumer = KafkaConsumer(
        bootstrap_servers=BROKER,
        group_id=GROUP,
        enable_auto_commit=False,
        auto_offset_reset="earliest",
        max_poll_records=1,
    )
    consumer.assign([TopicPartition(TOPIC, 0)])
    for record in consumer:
        yield record
        consumer.commit()


def aiokafka():
    """Like confluent_kafka."""
    from aiokafka import AIOKafkaConsumer, TopicPartition

    async def start():
        consumer = AIOKafkaConsumer(
            bootstrap_servers=BROKER, group_id=GROUP, enable_auto_commit=False, auto_offset_reset="earliest"
        )
        await consumer.start()
        consumer.assign([TopicPartition(TOPIC, 0)])
        return consumer

    run = asyncio.new_event_loop().run_until_complete
    consumer = run(start())
    while True:
        yield run(consumer.getone())
        run(consumer.commit())


def reach(point, message):
    if point == STOP_AT and str(message.id) == STOP_ID:
        print("waiting at", point, flush=True)
        while True:
            signal.pause()


def effect(tx, m):
    tx.execute(
        "INSERT INTO effects (language, id, topic, key, type, content_type, headers, payload)"
        " VALUES ('python', %s, %s, %s, %s, %s, %s, %s)",
        (m.id, m.topic, m.key, m.type, m.content_type, json.dumps(dict(m.headers)), m.payload),
    )
    reach("handler", m)


def handle(tx, m):
    print("received", m.id, flush=True)
    with tx.transaction():
        postrider.once(tx, "billing", m, effect)
    reach("offset", m)


with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as connection:
    records = {"confluent-kafka": confluent_kafka, "kafka-python": kafka_python, "aiokafka": aiokafka}[sys.argv[1]]
    for delivery in records():
        handle(connection, postrider.from_kafka(delivery))
