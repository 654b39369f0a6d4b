"""What a tool does that takes stock, with an unmodified boto3: it finds tables by their tags, and reads their settings.

`create` makes the tables, `find` expects them, and `denied` expects to have no permission.
"""

import sys

import boto3
from botocore.exceptions import ClientError

NAMES = ["stock-a", "stock-b", "stock-c"]
TAGS = [{"Key": f"key-{number:02}", "Value": "v"} for number in range(50)]
dynamodb = boto3.client("dynamodb")
tagging = boto3.client("resourcegroupstaggingapi")


def refusal(operation, **parameters):
    """The code of the error that a request gets."""
    try:
        operation(**parameters)
    except ClientError as error:
        return error.response["Error"]["Code"]
    return None


def create():
    """Makes the tables."""
    for name in NAMES:
        dynamodb.create_table(
            TableName=name,
            BillingMode="PAY_PER_REQUEST",
            AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
            KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
            Tags=TAGS,
        )


def find():
    """Finds them, and sees which features are off."""
    arns = [dynamodb.describe_table(TableName=name)["Table"]["TableArn"] for name in NAMES]
    expected = [{"ResourceARN": arn, "Tags": TAGS} for arn in arns]
    for size in [{"ResourcesPerPage": 2}, {"TagsPerPage": 100}, {"TagsPerPage": 149}]:
        pages = tagging.get_paginator("get_resources").paginate(
            TagFilters=[{"Key": "key-07"}], **size
        )
        assert [page["ResourceTagMappingList"] for page in pages] == [expected[:2], expected[2:]], (
            size
        )
    assert refusal(tagging.get_resources, ResourcesPerPage=101) == "InvalidParameterException"
    assert (
        dynamodb.describe_contributor_insights(TableName=arns[0])["ContributorInsightsStatus"]
        == "DISABLED"
    )
    assert (
        dynamodb.describe_kinesis_streaming_destination(TableName=arns[0])[
            "KinesisDataStreamDestinations"
        ]
        == []
    )
    assert (
        refusal(dynamodb.describe_global_table, GlobalTableName=NAMES[0])
        == "GlobalTableNotFoundException"
    )


def denied():
    """Is refused."""
    assert refusal(tagging.get_resources) == "AccessDeniedException"
    assert (
        refusal(dynamodb.describe_contributor_insights, TableName=NAMES[0])
        == "AccessDeniedException"
    )


{"create": create, "find": find, "denied": denied}[sys.argv[1]]()
