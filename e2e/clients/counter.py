"""Counts in an item with boto3, on one connection and on new ones. Retries are off, so that every failure is seen."""

import boto3
from botocore.config import Config

CONFIG = Config(retries={"total_max_attempts": 1})
ROUNDS = 20


def main() -> None:
    """Makes the table, and expects each count."""
    kept = boto3.resource("dynamodb", config=CONFIG).create_table(
        TableName="counters",
        AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        BillingMode="PAY_PER_REQUEST",
    )
    kept.wait_until_exists(WaiterConfig={"Delay": 0.1, "MaxAttempts": 600})
    for count in range(1, ROUNDS + 1):
        kept.update_item(Key={"pk": "a"}, UpdateExpression="ADD n :one", ExpressionAttributeValues={":one": 1})
        new = boto3.client("dynamodb", config=CONFIG)
        item = new.get_item(TableName="counters", Key={"pk": {"S": "a"}}, ConsistentRead=True)["Item"]
        assert item["n"] == {"N": str(count)}, item


main()
