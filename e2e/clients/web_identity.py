"""AssumeRoleWithWebIdentity with an unmodified boto3. Prints the credentials of a session.

The role in ROLE trusts the token in TOKEN, and may get and scan `orders`. The argument lists other tokens, each with its error.
"""

import json
import os
import sys
from collections.abc import Callable
from typing import Any

import boto3
from botocore.exceptions import ClientError

ASSUME = {"RoleArn": os.environ["ROLE"], "RoleSessionName": "web-1", "WebIdentityToken": os.environ["TOKEN"]}
PARTS = ["AccessKeyId", "SecretAccessKey", "SessionToken"]
sts = boto3.client("sts")


def refused(code: str, end: str, call: Callable[..., object], **parameters: object) -> None:
    """Expects an error whose text has this end."""
    try:
        answer = call(**parameters)
    except ClientError as error:
        details = error.response["Error"]
        assert details["Code"] == code and details["Message"].endswith(end), (parameters, details)
    else:
        sys.exit(f"{parameters}: expected {code}, answered {answer!r}")


def assume(**more: object) -> list[str]:
    """The credentials of a new session."""
    credentials = sts.assume_role_with_web_identity(**ASSUME, **more)["Credentials"]
    return [credentials[part] for part in PARTS]


def main() -> None:
    """Tries sessions with and without a policy of their own, and wrong requests."""
    credentials = assume(DurationSeconds=900)
    session = boto3.Session(*credentials)
    arn = session.client("sts").get_caller_identity()["Arn"]
    assert arn == "arn:aws:sts::000000000000:assumed-role/shop/web-1", arn
    orders = session.resource("dynamodb").Table("orders")
    orders.scan()
    refused("AccessDeniedException", "the dynamodb:PutItem action", orders.put_item, Item={"pk": 1})

    # The policy of a session takes away, and never adds.
    statement = {"Effect": "Allow", "Action": ["dynamodb:GetItem", "dynamodb:PutItem"], "Resource": "*"}
    limited = boto3.Session(*assume(Policy=json.dumps({"Statement": statement}))).resource("dynamodb").Table("orders")
    limited.get_item(Key={"pk": 1})
    refused("AccessDeniedException", "no session policy allows the dynamodb:Scan action", limited.scan)
    refused("AccessDeniedException", "the dynamodb:PutItem action", limited.put_item, Item={"pk": 1})

    wrong: list[tuple[dict[str, Any], str]] = [({"WebIdentityToken": it}, code) for it, code in json.loads(sys.argv[1])]
    wrong += [
        ({"RoleArn": os.environ["ROLE"] + "2"}, "AccessDenied"),
        ({"DurationSeconds": 3601}, "ValidationError"),
        ({"RoleSessionName": "a/b"}, "ValidationError"),
        ({"Policy": "{}"}, "MalformedPolicyDocument"),
    ]
    for change, code in wrong:
        refused(code, "", sts.assume_role_with_web_identity, **{**ASSUME, **change})
    print(*credentials)


main()
