"""What a Python program does with the database, with an unmodified boto3.

botocore checks the CRC32 of every answer itself and retries on a mismatch; retries are off here, so
a wrong checksum is a failure. The endpoint comes in AWS_ENDPOINT_URL, as in any program.
"""

import json
import os
import sys
import time
from decimal import Decimal

import boto3
from boto3.dynamodb.conditions import Attr, Key
from boto3.dynamodb.types import Binary
from botocore.config import Config
from botocore.exceptions import ClientError

import shapes

CONFIG = Config(retries={"total_max_attempts": 1}, connect_timeout=5, read_timeout=30)
ONE_UNIT = {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1}
CHECKS = 0


def check(what, actual, expected):
    """Counts a comparison and ends the program if it fails."""
    global CHECKS
    CHECKS += 1
    if actual != expected:
        sys.exit(f"{what}:\n  expected {expected!r}\n  answered {actual!r}")


def refused(what, code, message, call, **parameters):
    """Checks that a call is refused with this error and text."""
    try:
        answer = call(**parameters)
    except ClientError as error:
        details = error.response["Error"]
        check(what, (details["Code"], details["Message"]), (code, message))
    else:
        sys.exit(f"{what}: expected {code}, answered {answer!r}")


def eventually(what, ask, expected):
    """Checks something that takes a while, and has no waiter."""
    until = time.monotonic() + 30
    while ask() != expected and time.monotonic() < until:
        time.sleep(0.1)
    check(what, ask(), expected)


def tables(client):
    """Creates, describes, lists; waits as programs do."""
    created = client.create_table(
        TableName="Music",
        BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[
            {"AttributeName": "Artist", "AttributeType": "S"},
            {"AttributeName": "Year", "AttributeType": "N"},
        ],
        KeySchema=[
            {"AttributeName": "Artist", "KeyType": "HASH"},
            {"AttributeName": "Year", "KeyType": "RANGE"},
        ],
    )["TableDescription"]
    check("status at once", created["TableStatus"], "CREATING")
    client.get_waiter("table_exists").wait(TableName="Music", WaiterConfig={"Delay": 1})
    described = client.describe_table(TableName="Music")["Table"]
    check("status after the waiter", described["TableStatus"], "ACTIVE")
    check("id", described["TableId"], created["TableId"])
    check("creation", described["CreationDateTime"], created["CreationDateTime"])
    check("key", described["KeySchema"], created["KeySchema"])
    names = client.get_paginator("list_tables").paginate().build_full_result()
    check("names", names["TableNames"], ["Music"])


def items(resource):
    """Stores and reads items through the resource interface, which converts types."""
    table = resource.Table("Music")
    song = {
        "Artist": "Nina Simone",
        "Year": Decimal(1965),
        "Title": "Feeling Good ♪",
        "Exact": Decimal("1.2345678901234567890123456789012345678"),
        "Cover": Binary(bytes(range(256))),
        "Live": False,
        "Label": None,
        "Tags": {"jazz", "soul"},
        "Charts": {Decimal(1), Decimal("40.5")},
        "Prints": {Binary(b"\x00"), Binary(b"\xff")},
        "Credits": [{"role": "voice", "takes": [Decimal(1), Decimal(2)]}, []],
        "Empty": "",
    }
    answer = table.put_item(Item=song, ReturnConsumedCapacity="TOTAL")
    consumed = answer["ConsumedCapacity"]
    check("capacity of a write", consumed, {"TableName": "Music", "CapacityUnits": 1.0})
    key = {"Artist": "Nina Simone", "Year": 1965}
    check("item", table.get_item(Key=key, ConsistentRead=True)["Item"], song)
    check("item, eventually", table.get_item(Key=key)["Item"], song)
    missing = table.get_item(Key={"Artist": "Nina Simone", "Year": 1966})
    check("missing item", "Item" in missing, False)

    newer = {**key, "Title": "Sinnerman"}
    answer = table.put_item(Item=newer, ReturnValues="ALL_OLD")
    check("replaced item", answer["Attributes"], song)
    check("item after", table.get_item(Key=key, ConsistentRead=True)["Item"], newer)
    # Over 4 KB the answer may be compressed, and its checksum is one of the compressed bytes.
    large = {**key, "Lyrics": "la " * 100_000}
    table.put_item(Item=large)
    check("large item", table.get_item(Key=key)["Item"], large)


def updates(client, resource):
    """Changes an item through both interfaces."""
    table = resource.Table("Music")
    key = {"Artist": "Nina Simone", "Year": 1965}
    table.put_item(Item={**key, "Title": "Feeling Good", "Label": None, "Stats": {"plays": 41}})
    answer = table.update_item(
        Key=key,
        UpdateExpression="SET Title = :title, #stats.plays = #stats.plays + :one,"
        " Takes = list_append(:takes, :takes) ADD Sold :sold, Tags :tags REMOVE Label",
        ExpressionAttributeNames={"#stats": "Stats"},
        ExpressionAttributeValues={
            ":title": "Sinnerman",
            ":one": 1,
            ":takes": [1, 2],
            ":sold": Decimal("1.5"),
            ":tags": {"jazz", "soul"},
        },
        ReturnValues="ALL_NEW",
    )
    newer = {
        **key,
        "Title": "Sinnerman",
        "Stats": {"plays": 42},
        "Takes": [1, 2, 1, 2],
        "Sold": Decimal("1.5"),
        "Tags": {"jazz", "soul"},
    }
    check("updated item", answer["Attributes"], newer)
    check("item after", table.get_item(Key=key, ConsistentRead=True)["Item"], newer)

    answer = client.update_item(
        TableName="Music",
        Key={"Artist": {"S": "Nina Simone"}, "Year": {"N": "1965"}},
        UpdateExpression="SET Sold = if_not_exists(Sold, :none) + :more DELETE Tags :tags",
        ExpressionAttributeValues={":none": {"N": "0"}, ":more": {"N": "2"}, ":tags": {"SS": ["soul"]}},
        ReturnValues="UPDATED_NEW",
    )
    check("updated parts", answer["Attributes"], {"Sold": {"N": "3.5"}, "Tags": {"SS": ["jazz"]}})
    other = {"Artist": "Nina Simone", "Year": 1959}
    old = table.update_item(
        Key=other,
        UpdateExpression="ADD Sold :one",
        ExpressionAttributeValues={":one": 1},
        ReturnValues="ALL_OLD",
    )
    check("what was not there", "Attributes" in old, False)
    created = table.delete_item(Key=other, ReturnValues="ALL_OLD")["Attributes"]
    check("created by an update", created, {**other, "Sold": 1})

    projected = table.get_item(Key=key, ProjectionExpression="Title, Takes[1], Stats.plays")["Item"]
    check("projection", projected, {"Title": "Sinnerman", "Takes": [2], "Stats": {"plays": 42}})
    asked = {
        "Music": {
            "Keys": [key],
            "ProjectionExpression": "#year, Takes[3]",
            "ExpressionAttributeNames": {"#year": "Year"},
        }
    }
    answer = resource.batch_get_item(RequestItems=asked)["Responses"]["Music"]
    check("projection of a batch", answer, [{"Year": 1965, "Takes": [2]}])


def conditions(client, resource):
    """Writes under conditions, which boto3 can also build from objects."""
    table = resource.Table("Music")
    key = {"Artist": "Nina Simone", "Year": 1965}
    stored = table.get_item(Key=key, ConsistentRead=True)["Item"]
    failed = "ConditionalCheckFailedException"
    text = "The conditional request failed"
    refused(
        "occupied",
        failed,
        text,
        table.put_item,
        Item=key,
        ConditionExpression=Attr("Artist").not_exists(),
    )
    refused(
        "too rarely played",
        failed,
        text,
        table.delete_item,
        Key=key,
        ConditionExpression=Attr("Stats.plays").between(50, 100) & Attr("Tags").contains("jazz"),
    )
    try:
        client.update_item(
            TableName="Music",
            Key={"Artist": {"S": "Nina Simone"}, "Year": {"N": "1965"}},
            UpdateExpression="REMOVE Title",
            ConditionExpression="Title IN (:one, :other) OR size(Takes) > :four",
            ExpressionAttributeValues={":one": {"S": "one"}, ":other": {"S": "other"}, ":four": {"N": "4"}},
            ReturnValuesOnConditionCheckFailure="ALL_OLD",
        )
    except client.exceptions.ConditionalCheckFailedException as error:
        check("title of the item that failed", error.response["Item"]["Title"], {"S": "Sinnerman"})
        check("all of it", len(error.response["Item"]), len(stored))
    else:
        sys.exit("an update whose condition is false was done")
    check("untouched", table.get_item(Key=key, ConsistentRead=True)["Item"], stored)

    condition = Attr("Title").begins_with("Sinner") & ~Attr("Stats.plays").lt(42) & Attr("Sold").exists()
    old = table.delete_item(Key=key, ConditionExpression=condition, ReturnValues="ALL_OLD")
    check("deleted under a condition", old["Attributes"], stored)
    table.put_item(Item=key, ConditionExpression="attribute_not_exists(Artist)")


def many_items(client, resource):
    """Writes, reads and deletes in batches, and scans, as the interfaces of boto3 do it."""
    table = resource.Table("Music")
    before = table.scan(Select="COUNT")["Count"]
    songs = [{"Artist": f"Artist {number % 7}", "Year": Decimal(number)} for number in range(120)]
    with table.batch_writer() as batch:
        for song in songs:
            batch.put_item(Item=song)
    check("scan", table.scan(Select="COUNT")["Count"], before + 120)

    pages = client.get_paginator("scan").paginate(
        TableName="Music", PaginationConfig={"PageSize": 50}
    )
    counts = [len(page["Items"]) for page in pages]
    check("pages", counts[:2] + [sum(counts)], [50, 50, before + 120])
    halves = [table.scan(Segment=half, TotalSegments=2)["Items"] for half in range(2)]
    check("segments", len(halves[0]) + len(halves[1]), before + 120)

    keys = [{"Artist": song["Artist"], "Year": song["Year"]} for song in songs[:100]]
    asked = {"Music": {"Keys": keys, "ConsistentRead": True}}
    answer = resource.batch_get_item(RequestItems=asked)
    by_year = sorted(answer["Responses"]["Music"], key=lambda song: song["Year"])
    check("batch", by_year, songs[:100])
    check("unprocessed", answer["UnprocessedKeys"], {})

    old = table.delete_item(Key=keys[0], ReturnValues="ALL_OLD")["Attributes"]
    check("deleted item", old, songs[0])
    check("deleted again", "Attributes" in table.delete_item(Key=keys[0]), False)
    with table.batch_writer() as batch:
        for song in songs:
            batch.delete_item(Key={"Artist": song["Artist"], "Year": song["Year"]})
    check("scan after", table.scan(Select="COUNT")["Count"], before)


def transactions(client):
    """Writes several items or none, repeats that with its token, and reads them at one moment."""
    keys = [{"Artist": {"S": artist}, "Year": {"N": "1970"}} for artist in ["Ann", "Bob", "Cy", "Di"]]
    ann, bob, cy, di = [{"TableName": "Music", "Key": key} for key in keys]
    one = {"ExpressionAttributeValues": {":one": {"N": "1"}}}
    absent = {"ConditionExpression": "attribute_not_exists(Artist)"}
    sell = {"Update": {**bob, **one, "UpdateExpression": "ADD Sold :one"}}
    actions = [
        {"Put": {"TableName": "Music", "Item": keys[0], **absent}},
        sell,
        {"ConditionCheck": {**cy, **absent}},
        {"Delete": di},
    ]
    client.put_item(TableName="Music", Item=keys[3])
    request = {"TransactItems": actions, "ClientRequestToken": "first", "ReturnConsumedCapacity": "TOTAL"}
    for what, kind in [("a transaction", "WriteCapacityUnits"), ("its repetition", "ReadCapacityUnits")]:
        consumed = client.transact_write_items(**request)["ConsumedCapacity"]
        check(f"capacity of {what}", consumed, [{"TableName": "Music", "CapacityUnits": 8.0, kind: 8.0}])
    try:
        client.transact_write_items(TransactItems=[sell], ClientRequestToken="first")
    except client.exceptions.IdempotentParameterMismatchException:
        check("typed exception", True, True)
    else:
        sys.exit("a token was accepted with other actions")

    taken = {**ann, **absent, "ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
    try:
        client.transact_write_items(TransactItems=[sell, {"ConditionCheck": taken}])
    except client.exceptions.TransactionCanceledException as error:
        failed = {"Code": "ConditionalCheckFailed", "Message": "The conditional request failed"}
        reasons = [{"Code": "None"}, {**failed, "Item": keys[0]}]
        check("reasons", error.response["CancellationReasons"], reasons)
        text = "Transaction cancelled, please refer cancellation reasons for specific reasons"
        check("text", error.response["Error"]["Message"], f"{text} [None, ConditionalCheckFailed]")
    else:
        sys.exit("a transaction whose condition is false was done")

    gets = [{"Get": get} for get in [ann, {**bob, "ProjectionExpression": "Sold"}, cy, di]]
    read = client.transact_get_items(TransactItems=gets, ReturnConsumedCapacity="INDEXES")
    check("items", read["Responses"], [{"Item": keys[0]}, {"Item": {"Sold": {"N": "1"}}}, {}, {}])
    check("capacity of the read", read["ConsumedCapacity"][0]["ReadCapacityUnits"], 8.0)
    client.transact_write_items(TransactItems=[{"Delete": ann}, {"Delete": bob}])


def queries(client, resource):
    """Queries a table and its local index, with the conditions that boto3 builds."""
    client.create_table(
        TableName="Shows",
        BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[
            {"AttributeName": "Artist", "AttributeType": "S"},
            {"AttributeName": "City", "AttributeType": "S"},
            {"AttributeName": "Seats", "AttributeType": "N"},
        ],
        KeySchema=[
            {"AttributeName": "Artist", "KeyType": "HASH"},
            {"AttributeName": "City", "KeyType": "RANGE"},
        ],
        LocalSecondaryIndexes=[
            {
                "IndexName": "by-seats",
                "KeySchema": [
                    {"AttributeName": "Artist", "KeyType": "HASH"},
                    {"AttributeName": "Seats", "KeyType": "RANGE"},
                ],
                "Projection": {"ProjectionType": "KEYS_ONLY"},
            }
        ],
    )
    client.get_waiter("table_exists").wait(TableName="Shows", WaiterConfig={"Delay": 1})
    table = resource.Table("Shows")
    seats = {"Bern": 900, "Basel": 1500, "Brig": 40, "Zug": None}
    for city, count in seats.items():
        show = {"Artist": "A", "City": city, "Date": "2026-11-21", "Seats": count}
        table.put_item(Item={name: value for name, value in show.items() if value is not None})

    def cities(**query):
        return [show["City"] for show in table.query(**query)["Items"]]

    artist = Key("Artist").eq("A")
    check("query", cities(KeyConditionExpression=artist), ["Basel", "Bern", "Brig", "Zug"])
    found = cities(KeyConditionExpression=artist & Key("City").begins_with("Ba"))
    check("beginning", found, ["Basel"])
    found = cities(KeyConditionExpression=artist, ScanIndexForward=False, Limit=2)
    check("backwards", found, ["Zug", "Brig"])
    found = cities(KeyConditionExpression=artist, IndexName="by-seats")
    check("index", found, ["Brig", "Bern", "Basel"])
    large = artist & Key("Seats").between(100, 2000)
    found = cities(KeyConditionExpression=large, IndexName="by-seats", ConsistentRead=True)
    check("range of an index", found, ["Bern", "Basel"])
    answer = table.query(
        KeyConditionExpression=large, IndexName="by-seats", Select="ALL_ATTRIBUTES"
    )
    check("fetched", {show["Date"] for show in answer["Items"]}, {"2026-11-21"})
    paginator = client.get_paginator("query").paginate(
        TableName="Shows",
        IndexName="by-seats",
        KeyConditionExpression="Artist = :a",
        ExpressionAttributeValues={":a": {"S": "A"}},
        PaginationConfig={"PageSize": 2},
    )
    check("pages of an index", [page["Count"] for page in paginator], [2, 1])
    table.delete()
    client.get_waiter("table_not_exists").wait(TableName="Shows", WaiterConfig={"Delay": 1})


def global_index(client, resource):
    """Queries a table by other keys, and asks an index for what it does not do."""
    client.create_table(
        TableName="Tickets",
        ProvisionedThroughput=ONE_UNIT,
        AttributeDefinitions=[
            {"AttributeName": "Id", "AttributeType": "S"},
            {"AttributeName": "Owner", "AttributeType": "S"},
            {"AttributeName": "Day", "AttributeType": "N"},
        ],
        KeySchema=[{"AttributeName": "Id", "KeyType": "HASH"}],
        GlobalSecondaryIndexes=[
            {
                "IndexName": "by-owner",
                "KeySchema": [
                    {"AttributeName": "Owner", "KeyType": "HASH"},
                    {"AttributeName": "Day", "KeyType": "RANGE"},
                ],
                "Projection": {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["Title"]},
                "ProvisionedThroughput": ONE_UNIT,
            }
        ],
    )
    client.get_waiter("table_exists").wait(TableName="Tickets", WaiterConfig={"Delay": 1})
    table = resource.Table("Tickets")
    check("status of the index", table.global_secondary_indexes[0]["IndexStatus"], "ACTIVE")
    with table.batch_writer() as batch:
        for day in range(5):
            ticket = {"Id": f"t{day}", "Owner": "ann", "Day": day, "Title": "T", "Text": "long"}
            batch.put_item(Item=ticket)
        batch.put_item(Item={"Id": "loose", "Title": "nobody's"})

    def days(**query):
        answer = table.query(IndexName="by-owner", **query)
        return [int(ticket["Day"]) for ticket in answer["Items"]]

    ann = Key("Owner").eq("ann")
    # An index hears of writes a moment later.
    eventually("by owner", lambda: days(KeyConditionExpression=ann), [0, 1, 2, 3, 4])
    late = ann & Key("Day").gte(3)
    check("backwards", days(KeyConditionExpression=late, ScanIndexForward=False), [4, 3])
    scanned = table.scan(IndexName="by-owner", ReturnConsumedCapacity="INDEXES")
    names = {"Id", "Owner", "Day", "Title"}
    check("projected", [set(ticket) for ticket in scanned["Items"]], [names] * 5)
    check("units", scanned["ConsumedCapacity"]["GlobalSecondaryIndexes"]["by-owner"], {"CapacityUnits": 0.5})
    paginator = client.get_paginator("query").paginate(
        TableName="Tickets",
        IndexName="by-owner",
        KeyConditionExpression="#o = :o",
        ExpressionAttributeNames={"#o": "Owner"},
        ExpressionAttributeValues={":o": {"S": "ann"}},
        PaginationConfig={"PageSize": 2},
    )
    check("pages of it", [page["Count"] for page in paginator], [2, 2, 1])
    query = {"TableName": "Tickets", "IndexName": "by-owner"}
    refused(
        "a consistent read of it",
        "ValidationException",
        "Consistent reads are not supported on global secondary indexes",
        client.scan,
        ConsistentRead=True,
        **query,
    )
    refused(
        "a key of another type",
        "ValidationException",
        "One or more parameter values were invalid: "
        "Type mismatch for Index Key Day Expected: N Actual: S IndexName: by-owner",
        client.put_item,
        TableName="Tickets",
        Item={"Id": {"S": "t"}, "Day": {"S": "monday"}},
    )
    table.delete()
    client.get_waiter("table_not_exists").wait(TableName="Tickets", WaiterConfig={"Delay": 1})


def refusals(client):
    """The errors that programs branch on."""
    refused(
        "table twice",
        "ResourceInUseException",
        "Table already exists: Music",
        client.create_table,
        TableName="Music",
        BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": "Artist", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "Artist", "KeyType": "HASH"}],
    )
    refused(
        "item without its key",
        "ValidationException",
        "One or more parameter values were invalid: Missing the key Year in the item",
        client.put_item,
        TableName="Music",
        Item={"Artist": {"S": "Nobody"}},
    )
    refused(
        "half a key",
        "ValidationException",
        "The provided key element does not match the schema",
        client.get_item,
        TableName="Music",
        Key={"Artist": {"S": "Nobody"}},
    )
    refused(
        "no such table",
        "ResourceNotFoundException",
        "Requested resource not found",
        client.get_item,
        TableName="Missing",
        Key={"Artist": {"S": "Nobody"}},
    )
    try:
        client.create_table(
            TableName="Music",
            BillingMode="PAY_PER_REQUEST",
            AttributeDefinitions=[{"AttributeName": "Artist", "AttributeType": "S"}],
            KeySchema=[{"AttributeName": "Artist", "KeyType": "HASH"}],
        )
    except client.exceptions.ResourceInUseException:
        check("typed exception", True, True)


def settings(client):
    """Changes a table that serves, tags it, and asks what it has; waits as programs do."""
    arn = client.describe_table(TableName="Music")["Table"]["TableArn"]
    changed = client.update_table(
        TableName="Music",
        BillingMode="PROVISIONED",
        ProvisionedThroughput={"ReadCapacityUnits": 5, "WriteCapacityUnits": 6},
    )["TableDescription"]
    check("status at once", changed["TableStatus"], "UPDATING")
    client.get_waiter("table_exists").wait(TableName="Music", WaiterConfig={"Delay": 1})
    table = client.describe_table(TableName="Music")["Table"]
    check("mode", table["BillingModeSummary"]["BillingMode"], "PROVISIONED")
    check("units", table["ProvisionedThroughput"]["WriteCapacityUnits"], 6)
    refused(
        "units that do not change",
        "ValidationException",
        "The provisioned throughput for the table will not change. The requested value equals the "
        "current value. Current ReadCapacityUnits provisioned for the table: 5. Requested "
        "ReadCapacityUnits: 5. Current WriteCapacityUnits provisioned for the table: 6. Requested "
        "WriteCapacityUnits: 6. Refer to the Amazon DynamoDB Developer Guide for current limits "
        "and how to request higher limits.",
        client.update_table,
        TableName="Music",
        ProvisionedThroughput={"ReadCapacityUnits": 5, "WriteCapacityUnits": 6},
    )
    back = client.update_table(TableName=arn, BillingMode="PAY_PER_REQUEST")["TableDescription"]
    check("mode", back["BillingModeSummary"]["BillingMode"], "PAY_PER_REQUEST")
    client.get_waiter("table_exists").wait(TableName="Music", WaiterConfig={"Delay": 1})

    tags = [{"Key": "cost center", "Value": ""}, {"Key": "team", "Value": "music"}]
    client.tag_resource(ResourceArn=arn, Tags=tags)
    pages = client.get_paginator("list_tags_of_resource").paginate(ResourceArn=arn)
    listed = [tag for page in pages for tag in page["Tags"]]
    check("tags", sorted(listed, key=lambda tag: tag["Key"]), tags)
    client.untag_resource(ResourceArn=arn, TagKeys=["team"])
    check("tags left", client.list_tags_of_resource(ResourceArn=arn)["Tags"], tags[:1])

    expiry = client.describe_time_to_live(TableName="Music")["TimeToLiveDescription"]
    check("time to live", expiry, {"TimeToLiveStatus": "DISABLED"})
    wanted = {"Enabled": True, "AttributeName": "Until"}
    enabled = client.update_time_to_live(TableName="Music", TimeToLiveSpecification=wanted)
    check("time to live", enabled["TimeToLiveSpecification"], wanted)
    for name, message, change in [
        ("twice", "TimeToLive is already enabled", wanted),
        (
            "by another attribute",
            "TimeToLive is active on a different AttributeName: current AttributeName is Until",
            {"Enabled": True, "AttributeName": "Other"},
        ),
        (
            "too soon",
            "Time to live has been modified multiple times within a fixed interval",
            {"Enabled": False, "AttributeName": "Until"},
        ),
    ]:
        refused(
            f"time to live {name}",
            "ValidationException",
            message,
            client.update_time_to_live,
            TableName="Music",
            TimeToLiveSpecification=change,
        )
    shown = client.describe_continuous_backups(TableName="Music")["ContinuousBackupsDescription"]
    recovery = shown["PointInTimeRecoveryDescription"]["PointInTimeRecoveryStatus"]
    check("recovery", recovery, "DISABLED")
    check("limits", client.describe_limits()["TableMaxReadCapacityUnits"], 40000)
    address = client.describe_endpoints()["Endpoints"][0]["Address"]
    check("endpoint", f"http://{address}", client.meta.endpoint_url)


def streams(client, streams):
    """Reads what a table tells of its changes, the way consumers without a library do it."""
    view = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
    enabled = client.update_table(TableName="Music", StreamSpecification=view)["TableDescription"]
    check("stream", enabled["StreamSpecification"], view)
    arn = enabled["LatestStreamArn"]
    client.get_waiter("table_exists").wait(TableName="Music", WaiterConfig={"Delay": 1})
    key = {"Artist": {"S": "Streamed"}, "Year": {"N": "2026"}}
    client.put_item(TableName="Music", Item={**key, "Title": {"S": "One"}})
    client.put_item(TableName="Music", Item={**key, "Title": {"S": "Two"}})
    client.delete_item(TableName="Music", Key=key)

    listed = streams.list_streams(TableName="Music")["Streams"]
    check("streams", [stream["StreamArn"] for stream in listed], [arn])
    described = streams.describe_stream(StreamArn=arn)["StreamDescription"]
    check("status of the stream", described["StreamStatus"], "ENABLED")
    shards = [shard["ShardId"] for shard in described["Shards"]]

    def iterator(shard, kind, **more):
        place = {"StreamArn": arn, "ShardId": shard, "ShardIteratorType": kind}
        return streams.get_shard_iterator(**place, **more)["ShardIterator"]

    def told(at, **more):
        return streams.get_records(ShardIterator=at, **more)["Records"]

    records = [record for shard in shards for record in told(iterator(shard, "TRIM_HORIZON"))]
    names = [record["eventName"] for record in records]
    check("events", names, ["INSERT", "MODIFY", "REMOVE"])
    changes = [record["dynamodb"] for record in records]
    check("keys", [change["Keys"] for change in changes], [key] * 3)
    titles = [change.get("OldImage", {}).get("Title", {}).get("S") for change in changes]
    check("items before", titles, [None, "One", "Two"])
    titles = [change.get("NewImage", {}).get("Title", {}).get("S") for change in changes]
    check("items after", titles, ["One", "Two", None])
    if len(shards) == 1:
        second = changes[1]["SequenceNumber"]
        after = iterator(shards[0], "AFTER_SEQUENCE_NUMBER", SequenceNumber=second)
        check("after a number", told(after), records[2:])
        at = iterator(shards[0], "AT_SEQUENCE_NUMBER", SequenceNumber=second)
        check("at a number", told(at, Limit=1), records[1:2])
        moment = changes[0]["ApproximateCreationDateTime"]
        check("at a moment", told(iterator(shards[0], "AT_TIMESTAMP", Timestamp=moment)), records)
        check("from now on", told(iterator(shards[0], "LATEST")), [])

    refused(
        "iterator that is none",
        "ValidationException",
        "Invalid ShardIterator",
        streams.get_records,
        ShardIterator="none",
    )
    refused(
        "stream that is none",
        "ResourceNotFoundException",
        f"Requested resource not found: Stream: {arn[:-23]}2001-01-01T00:00:00.000 not found",
        streams.describe_stream,
        StreamArn=f"{arn[:-23]}2001-01-01T00:00:00.000",
    )
    refused(
        "another view",
        "ValidationException",
        "Table already has an enabled stream: TableName: Music",
        client.update_table,
        TableName="Music",
        StreamSpecification=view,
    )
    client.update_table(TableName="Music", StreamSpecification={"StreamEnabled": False})
    client.get_waiter("table_exists").wait(TableName="Music", WaiterConfig={"Delay": 1})
    described = streams.describe_stream(StreamArn=arn)["StreamDescription"]
    check("status of the stream", described["StreamStatus"], "DISABLED")


def backups(client):
    """Restores the table from a backup and to a point in time."""
    items = client.scan(TableName="Music", Select="COUNT")["Count"]
    enabled = client.update_continuous_backups(
        TableName="Music",
        PointInTimeRecoverySpecification={
            "PointInTimeRecoveryEnabled": True,
            "RecoveryPeriodInDays": 7,
        },
    )["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]
    check("days of recovery", enabled["RecoveryPeriodInDays"], 7)
    arn = client.create_backup(TableName="Music", BackupName="first")["BackupDetails"]["BackupArn"]

    def status():
        described = client.describe_backup(BackupArn=arn)["BackupDescription"]
        return described["BackupDetails"]["BackupStatus"]

    eventually("status of the backup", status, "AVAILABLE")
    pages = client.get_paginator("list_backups").paginate(TableName="Music")
    check("backups", list(pages.search("BackupSummaries[].BackupArn")), [arn])
    client.restore_table_from_backup(BackupArn=arn, TargetTableName="FromBackup")
    client.restore_table_to_point_in_time(
        SourceTableName="Music",
        TargetTableName="FromRecovery",
        RestoreDateTime=enabled["LatestRestorableDateTime"],
    )
    for name in ["FromBackup", "FromRecovery"]:
        client.get_waiter("table_exists").wait(TableName=name, WaiterConfig={"Delay": 1})
        check(f"items of {name}", client.scan(TableName=name, Select="COUNT")["Count"], items)
        client.delete_table(TableName=name)
    client.delete_backup(BackupArn=arn)
    refused(
        "a backup that is deleted",
        "BackupNotFoundException",
        f"Backup not found: {arn}",
        client.describe_backup,
        BackupArn=arn,
    )


def export_and_import(client):
    """Exports the table, which has recovery, to the bucket `lake`, and imports the files."""
    table = client.describe_table(TableName="Music")["Table"]
    items = client.scan(TableName="Music", Select="COUNT")["Count"]
    waiting = {"Delay": 1, "MaxAttempts": 60}
    begun = client.export_table_to_point_in_time(TableArn=table["TableArn"], S3Bucket="lake")
    arn = begun["ExportDescription"]["ExportArn"]
    client.get_waiter("export_completed").wait(ExportArn=arn, WaiterConfig=waiting)
    exported = client.describe_export(ExportArn=arn)["ExportDescription"]
    check("exported items", exported["ItemCount"], items)
    check("exports", [it["ExportArn"] for it in client.list_exports()["ExportSummaries"]], [arn])
    keys = {key["AttributeName"] for key in table["KeySchema"]}
    arn = client.import_table(
        S3BucketSource={"S3Bucket": "lake", "S3KeyPrefix": "AWSDynamoDB/"},
        InputFormat="DYNAMODB_JSON",
        InputCompressionType="GZIP",
        TableCreationParameters={
            "TableName": "Imported",
            "KeySchema": table["KeySchema"],
            "AttributeDefinitions": [
                it for it in table["AttributeDefinitions"] if it["AttributeName"] in keys
            ],
            "BillingMode": "PAY_PER_REQUEST",
        },
    )["ImportTableDescription"]["ImportArn"]
    client.get_waiter("import_completed").wait(ImportArn=arn, WaiterConfig=waiting)
    check("imports", [it["ImportArn"] for it in client.list_imports()["ImportSummaryList"]], [arn])
    client.get_waiter("table_exists").wait(TableName="Imported", WaiterConfig=waiting)
    check("imported items", client.scan(TableName="Imported", Select="COUNT")["Count"], items)
    client.delete_table(TableName="Imported")


def statements(client):
    """Writes and reads by PartiQL."""
    key = [{"S": "O'Day"}, {"N": "1958"}]
    where = "WHERE Artist = ? AND Year = ?"
    insert = "INSERT INTO Music VALUE {'Artist': ?, 'Year': ?, 'Plays': 1}"
    check("insert", client.execute_statement(Statement=insert, Parameters=key)["Items"], [])
    code, message = "DuplicateItemException", "Duplicate primary key exists in table"
    refused("twice", code, message, client.execute_statement, Statement=insert, Parameters=key)
    responses = client.batch_execute_statement(
        Statements=[
            {"Statement": f"UPDATE Music SET Plays = Plays + 1 {where}", "Parameters": key},
            {"Statement": f"DELETE FROM Nowhere {where}", "Parameters": key},
        ],
        ReturnConsumedCapacity="INDEXES",
    )["Responses"]
    codes = [it.get("Error", {}).get("Code") for it in responses]
    check("batch of statements", codes, [None, "ResourceNotFound"])
    select = {"Statement": "SELECT Plays FROM Music WHERE Artist = ?", "Parameters": key[:1]}
    page = client.execute_statement(**select, Limit=1, ReturnConsumedCapacity="TOTAL")
    check("selected", page["Items"], [{"Plays": {"N": "2"}}])
    check("next page", client.execute_statement(**select, NextToken=page["NextToken"])["Items"], [])
    read = [{"Statement": f"SELECT Plays FROM Music {where}", "Parameters": key}]
    answer = client.execute_transaction(TransactStatements=read, ReturnConsumedCapacity="INDEXES")
    check("statements at one moment", answer["Responses"], [{"Item": {"Plays": {"N": "2"}}}])
    delete = [{"Statement": f"DELETE FROM Music {where}", "Parameters": key}]
    answer = client.execute_transaction(TransactStatements=delete, ReturnConsumedCapacity="TOTAL")
    check("transaction of statements", answer["Responses"], [])


def resource_policy(client):
    """Attaches a policy, which counts at once, and removes it."""
    arn = client.describe_table(TableName="Music")["Table"]["TableArn"]
    statement = {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:Scan", "Resource": arn}
    policy = {"Version": "2012-10-17", "Statement": [statement]}
    revision = client.put_resource_policy(ResourceArn=arn, Policy=json.dumps(policy))["RevisionId"]
    found = client.get_resource_policy(ResourceArn=arn)
    check("policy", (json.loads(found["Policy"]), found["RevisionId"]), (policy, revision))
    # `dev` has one user for all keys that it does not know.
    key = os.environ["AWS_ACCESS_KEY_ID"]
    user = "arn:aws:iam::000000000000:user/" + ("dev" if key == "key" else key)
    refused(
        "what it denies",
        "AccessDeniedException",
        f"User: {user} is not authorized to perform: dynamodb:Scan on "
        f"resource: {arn} with an explicit deny in a resource-based policy",
        client.scan,
        TableName="Music",
    )
    deleted = client.delete_resource_policy(ResourceArn=arn, ExpectedRevisionId=revision)
    check("deleted policy", deleted["RevisionId"], revision)


def kinesis_destinations(client):
    """No server is declared for them, so none becomes active."""

    def statuses():
        described = client.describe_kinesis_streaming_destination(TableName="Music")
        return [it["DestinationStatus"] for it in described["KinesisDataStreamDestinations"]]

    check("destinations", statuses(), [])
    stream = {"TableName": "Music", "StreamArn": "arn:aws:kinesis:us-east-1:000000000000:stream/a"}
    enabled = client.enable_kinesis_streaming_destination(**stream)
    check("enabling", enabled["DestinationStatus"], "ENABLING")
    eventually("destinations", statuses, ["ENABLE_FAILED"])
    code = "ValidationException"
    text = (
        "Table is not in a valid state to enable Kinesis Streaming Destination: "
        "KinesisStreamingDestination must be ACTIVE to perform {} operation."
    )
    disable = client.disable_kinesis_streaming_destination
    refused("disable", code, text.format("DISABLE"), disable, **stream)
    fine = {"ApproximateCreationDateTimePrecision": "MICROSECOND"}
    stream["UpdateKinesisStreamingConfiguration"] = fine
    update = client.update_kinesis_streaming_destination
    refused("update", code, text.format("UPDATE"), update, **stream)


def contributor_insights(client):
    """Enables them, and disables them again."""
    check("all insights", client.list_contributor_insights()["ContributorInsightsSummaries"], [])
    for action in ["ENABLE", "DISABLE"]:
        client.update_contributor_insights(TableName="Music", ContributorInsightsAction=action)
        insights = client.describe_contributor_insights(TableName="Music")
        check("insights", insights["ContributorInsightsStatus"], f"{action}D")


def disabled_features(client):
    """Reads the settings that cannot be enabled, as a controller does."""
    check("global tables", client.list_global_tables()["GlobalTables"], [])
    check("bulk operations", client.list_bulk_operations()["BulkOperationsSummaryList"], [])
    code, text = "GlobalTableNotFoundException", "Global table with name: 'Music' does not exist."
    refused("settings", code, text, client.describe_global_table_settings, GlobalTableName="Music")
    name = {"GlobalTableName": "Music"}
    refused("new settings", code, text, client.update_global_table_settings, **name)
    refused("no replica", code, text, client.update_global_table, ReplicaUpdates=[{"Delete": {"RegionName": "a"}}], **name)
    outdated = (
        "One or more parameter values were invalid: DynamoDB global tables version 2017.11.29 is not supported. "
        "We recommend using DynamoDB global tables version 2019.11.21, instead of version 2017.11.29 (Legacy)."
    )
    refused("version", "ValidationException", outdated, client.create_global_table, ReplicationGroup=[], **name)
    longer = f"Global table not found: {text}"
    refused("global table", code, longer, client.describe_global_table, GlobalTableName="Music")
    code = "ResourceNotFoundException"
    refused("replicas", code, text, client.describe_table_replica_auto_scaling, TableName="Music")
    off = {"TableName": "Music", "ProvisionedWriteCapacityAutoScalingUpdate": {"AutoScalingDisabled": True}}
    refused("their scaling", code, text, client.update_table_replica_auto_scaling, **off)
    arn = "arn:aws:dynamodb:us-east-1:000000000000:table/Music/bulk/1"
    text = f"Requested resource not found: ResourceArn: {arn} not found"
    refused("bulk operation", code, text, client.describe_bulk_operation, BulkOperationArn=arn)


def vector_search(client):
    """Searches a vector index, and the same after a restore."""
    index = {
        "IndexName": "near",
        "VectorAttribute": {"AttributeName": "v"},
        "Dimensions": 2,
        "DistanceFunction": "EUCLIDEAN",
        "SearchSchema": [{"AttributeName": "id", "SearchSchemaElementType": "INLINE_FILTER"}],
        "Projection": {"ProjectionType": "ALL"},
    }
    client.create_table(
        TableName="Points",
        BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        VectorIndexes=[index, {**index, "IndexName": "other"}],
    )
    client.get_waiter("table_exists").wait(TableName="Points", WaiterConfig={"Delay": 1})
    item = {"id": {"S": "a"}, "v": {"L": [{"N": "3"}, {"N": "4"}]}}
    put = client.put_item(TableName="Points", Item=item, ReturnConsumedCapacity="INDEXES")
    check("bytes", put["ConsumedCapacity"]["VectorIndexes"]["near"], {"VectorWriteRequestBytes": 1024})
    arn = client.create_backup(TableName="Points", BackupName="points")["BackupDetails"]["BackupArn"]

    def backup():
        return client.describe_backup(BackupArn=arn)["BackupDescription"]

    eventually("the backup", lambda: backup()["BackupDetails"]["BackupStatus"], "AVAILABLE")
    check("its index", backup()["SourceTableFeatureDetails"]["VectorIndexes"][0], index)
    copy = client.restore_table_from_backup(BackupArn=arn, TargetTableName="Copy", VectorIndexOverride=[index])
    check("restored indexes", len(copy["TableDescription"]["VectorIndexes"]), 1)
    client.get_waiter("table_exists").wait(TableName="Copy", WaiterConfig={"Delay": 1})
    search = {"IndexName": "near", "SearchVector": [{"N": "0"}] * 2, "TopK": 5, "ReturnConsumedCapacity": "TOTAL"}
    for table in ("Points", "Copy"):
        found = [{"Item": {"id": {"S": "a"}}, "Score": 5}]
        eventually(table, lambda table=table: client.search_vectors(TableName=table, **search)["SearchResults"], found)
        client.delete_table(TableName=table)


def deletion(client):
    """Deletes the table and waits as programs do."""
    deleted = client.delete_table(TableName="Music")["TableDescription"]
    check("status at once", deleted["TableStatus"], "DELETING")
    client.get_waiter("table_not_exists").wait(TableName="Music", WaiterConfig={"Delay": 1})
    eventually("names", lambda: client.list_tables()["TableNames"], [])


def main():
    client = boto3.client("dynamodb", config=CONFIG)
    resource = boto3.resource("dynamodb", config=CONFIG)
    changes = boto3.client("dynamodbstreams", config=CONFIG)
    shapes.watch(client)
    shapes.watch(changes)
    shapes.watch(resource.meta.client)
    tables(client)
    items(resource)
    updates(client, resource)
    conditions(client, resource)
    many_items(client, resource)
    transactions(client)
    queries(client, resource)
    global_index(client, resource)
    statements(client)
    refusals(client)
    settings(client)
    streams(client, changes)
    backups(client)
    export_and_import(client)
    resource_policy(client)
    contributor_insights(client)
    disabled_features(client)
    kinesis_destinations(client)
    vector_search(client)
    deletion(client)
    shapes.all_were_seen()
    print(f"boto3 {boto3.__version__}: {CHECKS} checks passed")


main()
