"""An unmodified boto3 makes a table global, uses both replicas, and makes it regional again.

Usage: replicas.py REGION OTHER_REGION OTHER_ENDPOINT. The endpoint of the first region comes in AWS_ENDPOINT_URL.
"""

import sys
import time

import boto3
from botocore.config import Config

import shapes

CONFIG = Config(retries={"total_max_attempts": 1}, connect_timeout=5, read_timeout=30)
WAITING = {"Delay": 1, "MaxAttempts": 90}
TABLE = {"TableName": "Music"}
CHECKS = 0


def check(what, read, expected, seconds=0):
    """Ends the program unless `read` returns what is expected, at once or within so many seconds."""
    global CHECKS
    CHECKS += 1
    deadline = time.monotonic() + seconds
    while (actual := read()) != expected:
        if time.monotonic() > deadline:
            sys.exit(f"{what}:\n  expected {expected!r}\n  answered {actual!r}")
        time.sleep(0.05)


def connect(region, endpoint=None):
    client = boto3.client("dynamodb", region_name=region, endpoint_url=endpoint, config=CONFIG)
    shapes.watch(client)
    return client


def replicas(table):
    """The status of a described table, its version, and the status of its replicas."""
    statuses = {it["RegionName"]: it["ReplicaStatus"] for it in table.get("Replicas", [])}
    return table["TableStatus"], table.get("GlobalTableVersion"), statuses


def main(region, other_region, other_endpoint):
    here, there = connect(region), connect(other_region, other_endpoint)
    forwarded = connect(other_region)

    def described(client):
        return client.describe_table(**TABLE)["Table"]

    def update(action, **more):
        updates = [{action: {"RegionName": other_region}}]
        return here.update_table(**TABLE, ReplicaUpdates=updates, **more)["TableDescription"]

    def artists(client):
        return sorted(item["Artist"]["S"] for item in client.scan(**TABLE)["Items"])

    here.create_table(
        **TABLE,
        BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": "Artist", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "Artist", "KeyType": "HASH"}],
    )
    here.get_waiter("table_exists").wait(**TABLE, WaiterConfig=WAITING)
    here.put_item(**TABLE, Item={"Artist": {"S": "Ella"}})

    answer = update("Create", MultiRegionConsistency="EVENTUAL")
    check("at once", lambda: replicas(answer), ("UPDATING", "2019.11.21", {other_region: "CREATING"}))
    there.get_waiter("table_exists").wait(**TABLE, WaiterConfig=WAITING)
    check("the copy", lambda: artists(there), ["Ella"])
    for client, other in [(here, other_region), (there, region)]:
        steady = ("ACTIVE", "2019.11.21", {other: "ACTIVE"})
        check("replicas", lambda client=client: replicas(described(client)), steady, seconds=60)
        stream = described(client)["StreamSpecification"]
        check("stream", lambda stream=stream: stream["StreamViewType"], "NEW_AND_OLD_IMAGES")
    check("one endpoint", lambda: described(forwarded)["TableId"], described(there)["TableId"])
    check("region of the ARN", lambda: described(forwarded)["TableArn"].split(":")[3], other_region)

    there.put_item(**TABLE, Item={"Artist": {"S": "Nina"}})
    answer = update("Delete")
    check("at once", lambda: replicas(answer), ("UPDATING", "2019.11.21", {other_region: "DELETING"}))
    there.get_waiter("table_not_exists").wait(**TABLE, WaiterConfig=WAITING)
    check("alone", lambda: replicas(described(here)), ("ACTIVE", None, {}), seconds=60)
    check("the last write of the replica", lambda: artists(here), ["Ella", "Nina"])
    print(f"boto3 {boto3.__version__}: {CHECKS} checks passed")


main(*sys.argv[1:])
