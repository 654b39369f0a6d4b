"""Makes a topic of Kafka, and appends its messages to a file: consumer.py BROKER TOPIC FILE."""

import json
import sys
from pathlib import Path

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

PARTITIONS = 3


def main(broker: str, topic: str, path: str) -> None:
    settings = {"bootstrap.servers": broker, "log_level": 0, "reconnect.backoff.max.ms": 500}
    admin = AdminClient(settings)
    admin.create_topics([NewTopic(topic, PARTITIONS)])[topic].result()
    consumer = Consumer(settings | {"group.id": "test", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, at, OFFSET_BEGINNING) for at in range(PARTITIONS)])
    with Path(path).open("ab", buffering=0) as file:
        while True:
            message = consumer.poll(1)
            if message is None or message.error():
                continue
            if message.value() is None:
                file.write(b'{"tombstone": %s}\n' % message.key())
                continue
            record = json.loads(message.value())
            assert json.loads(message.key()) == record["dynamodb"]["Keys"]
            assert message.headers() == [("eventID", record["eventID"].encode())]
            file.write(message.value() + b"\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
