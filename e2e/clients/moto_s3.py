"""The S3 server of moto, with one bucket, as an object store for tests, and its queues. It verifies signatures.

It prints its URL. Then it reads one command from each line of standard input, and prints one line for each:

    key            makes an access key, and prints its id and its secret
    revoke ID      deletes an access key
    stop, start    closes and opens its port; the objects stay
    save FOLDER    writes all objects into a folder
    put NAME FILE  stores an object
    delete NAME    deletes an object
    stream NAME    makes a stream of Kinesis with two shards, and prints its ARN
    records ARN    prints all records of a stream, shard after shard, as an array of JSON
    queue NAME     makes a queue of SQS, and prints its ARN. With .fifo it is such a one
    topic NAME     makes a topic of SNS that feeds a queue of the same name, and prints its ARN
    bus NAME       the same for a bus of EventBridge, whose rule takes the events of Stator
    messages NAME  takes the messages out of a queue, and prints their bodies as an array of JSON
"""

import json
import logging
import os
import sys
import threading
from pathlib import Path

# The three requests that make the first access key are not verified.
os.environ["INITIAL_NO_AUTH_ACTION_COUNT"] = "3"

import boto3
from moto.kinesis.models import Shard
from moto.server import ThreadedMotoServer
from moto.sqs.models import SQSBackend, sqs_backends

BUCKET = "archive"
PAGE_RECORDS = 1_000
EVERYTHING = {"Effect": "Allow", "Action": "*", "Resource": "*"}

SHARDS = threading.RLock()


def one_at_a_time(method):
    """The shards and queues of moto lose records that come at the same time."""

    def locked(*arguments, **named):
        with SHARDS:
            return method(*arguments, **named)

    return locked


Shard.put_record = one_at_a_time(Shard.put_record)
Shard.get_records = one_at_a_time(Shard.get_records)
SQSBackend.send_message = one_at_a_time(SQSBackend.send_message)


class Store:
    """Each public method is a command."""

    def __init__(self):
        self.port = 0
        self.start()
        self.url = f"http://127.0.0.1:{self.port}"
        self.iam = self._client("iam", "no", "key")
        self.users = {}
        own = self.key().split()
        self.iam, self.s3 = self._client("iam", *own), self._client("s3", *own)
        self.kinesis = self._client("kinesis", *own)
        self.own = own
        self.s3.create_bucket(Bucket=BUCKET)

    def _client(self, service, key, secret):
        return boto3.client(
            service,
            endpoint_url=self.url,
            region_name="us-east-1",
            aws_access_key_id=key,
            aws_secret_access_key=secret,
        )

    def _names(self):
        pages = self.s3.get_paginator("list_objects_v2").paginate(Bucket=BUCKET)
        return [listed["Key"] for page in pages for listed in page.get("Contents", [])]

    def key(self):
        user = f"user-{len(self.users)}"
        self.iam.create_user(UserName=user)
        policy = json.dumps({"Version": "2012-10-17", "Statement": [EVERYTHING]})
        self.iam.put_user_policy(UserName=user, PolicyName="all", PolicyDocument=policy)
        made = self.iam.create_access_key(UserName=user)["AccessKey"]
        self.users[made["AccessKeyId"]] = user
        return f"{made['AccessKeyId']} {made['SecretAccessKey']}"

    def revoke(self, key):
        self.iam.delete_access_key(UserName=self.users[key], AccessKeyId=key)

    def stop(self):
        self.server.stop()

    def start(self):
        self.server = ThreadedMotoServer("127.0.0.1", self.port, verbose=False)
        self.server.start()
        self.port = self.server.get_host_and_port()[1]

    def save(self, folder):
        for name in self._names():
            file = Path(folder, name)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(self.s3.get_object(Bucket=BUCKET, Key=name)["Body"].read())

    def put(self, name, file):
        self.s3.put_object(Bucket=BUCKET, Key=name, Body=Path(file).read_bytes())

    def delete(self, name):
        self.s3.delete_object(Bucket=BUCKET, Key=name)

    def stream(self, name):
        self.kinesis.create_stream(StreamName=name, ShardCount=2)
        return self.kinesis.describe_stream(StreamName=name)["StreamDescription"]["StreamARN"]

    def records(self, arn):
        found, stream = [], {"StreamName": arn.rsplit("/")[-1]}
        for shard in self.kinesis.list_shards(**stream)["Shards"]:
            first = self.kinesis.get_shard_iterator(
                **stream, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON"
            )
            position, count = first["ShardIterator"], PAGE_RECORDS
            # While writers go on, an empty page may never come.
            while count == PAGE_RECORDS:
                page = self.kinesis.get_records(ShardIterator=position, Limit=PAGE_RECORDS)
                found += [json.loads(record["Data"]) for record in page["Records"]]
                position, count = page["NextShardIterator"], len(page["Records"])
        return json.dumps(found)

    def queue(self, name):
        sqs = self._client("sqs", *self.own)
        url = sqs.create_queue(QueueName=name, Attributes=fifo(name, "FifoQueue"))["QueueUrl"]
        found = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])
        return found["Attributes"]["QueueArn"]

    def topic(self, name):
        sns = self._client("sns", *self.own)
        arn = sns.create_topic(Name=name, Attributes=fifo(name, "FifoTopic"))["TopicArn"]
        raw = {"RawMessageDelivery": "true"}
        sns.subscribe(TopicArn=arn, Protocol="sqs", Endpoint=self.queue(name), Attributes=raw)
        return arn

    def bus(self, name):
        events = self._client("events", *self.own)
        arn = events.create_event_bus(Name=name)["EventBusArn"]
        pattern = json.dumps({"source": ["dev.stator"], "detail-type": ["dev.stator.change"]})
        events.put_rule(Name="all", EventBusName=name, EventPattern=pattern)
        queue = {"Id": "queue", "Arn": self.queue(name)}
        events.put_targets(Rule="all", EventBusName=name, Targets=[queue])
        return arn

    def messages(self, name):
        # From its memory: ReceiveMessage gives ten at a time, and a test looks often.
        with SHARDS:
            queue = sqs_backends["123456789012"]["us-east-1"].queues[name]
            # They are taken out: moto gets slower with each message that a queue holds.
            new, queue._messages = queue._messages, []
        return json.dumps([json.loads(message.body) for message in new])


def fifo(name, attribute):
    return {attribute: "true"} if name.endswith(".fifo") else {}


def main():
    logging.getLogger("werkzeug").setLevel(logging.ERROR)
    store = Store()
    print(store.url, flush=True)
    for line in sys.stdin:
        command, *arguments = line.split()
        print(getattr(store, command)(*arguments) or "done", flush=True)


if __name__ == "__main__":
    main()
