"""The policies of a team that comes from AWS, with an unmodified boto3 and `stator-node admin` at the same node.

The arguments name the scenarios. ADMIN is that command as a list in JSON, and OBJECTS the folder of the object store.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import boto3
from botocore.exceptions import ClientError

SCHEMA = {
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
STREAM = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
ACCOUNT = boto3.client("sts").get_caller_identity()["Account"]
TABLES = f"arn:aws:dynamodb:us-east-1:{ACCOUNT}:table/"
ITEM_ACTIONS = "BatchWriteItem DeleteItem GetItem PutItem Query Scan UpdateItem"
DENIED = "AccessDeniedException"
UNKNOWN = "UnrecognizedClientException"
Json = dict[str, Any]
owner = boto3.client("dynamodb")


def statement(effect: str, actions: str, resource: str = "*", **more: object) -> Json:
    """Actions without a service are those of DynamoDB."""
    named = [action if ":" in action else f"dynamodb:{action}" for action in actions.split()]
    return {"Effect": effect, "Action": named, "Resource": resource, **more}


def document(*statements: Json) -> str:
    """A policy."""
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def admin(line: str, *policy: Json, status: int = 0) -> subprocess.CompletedProcess[str]:
    """Runs a command, with --policy if there are statements."""
    with tempfile.NamedTemporaryFile("w") as file:
        print(document(*policy), file=file, flush=True)
        words = [
            *json.loads(os.environ["ADMIN"]),
            *line.split(),
            *(["--policy", file.name] if policy else []),
        ]
        done = subprocess.run(words, capture_output=True, text=True, check=False)
    assert done.returncode == status, done
    return done


class Caller:
    """The clients that sign with one set of credentials."""

    def __init__(self, key: str, secret: str, token: str | None = None) -> None:
        """Connects with them."""
        credentials = {
            "aws_access_key_id": key,
            "aws_secret_access_key": secret,
            "aws_session_token": token,
        }
        self.id = key
        self.db = boto3.client("dynamodb", **credentials)
        self.sts = boto3.client("sts", **credentials)

    def set_policy(self, *policy: Json) -> str:
        """Returns the warnings."""
        return admin(f"access-key set {self.id}", *policy).stderr


def put_key(options: str, *policy: Json) -> Caller:
    """A key with a new secret."""
    return Caller(
        *(line.split("=")[1] for line in admin(f"access-key put {options}", *policy).stdout.split())
    )


def session(answer: Json) -> Caller:
    """The session in an answer of STS."""
    return Caller(
        *(
            answer["Credentials"][part]
            for part in ["AccessKeyId", "SecretAccessKey", "SessionToken"]
        )
    )


def refused(code: str, call: Callable[..., object], **parameters: object) -> str:
    """Expects an error, and returns its text."""
    try:
        answer = call(**parameters)
    except ClientError as error:
        details = error.response["Error"]
    else:
        sys.exit(f"{parameters}: expected {code}, answered {answer!r}")
    assert details["Code"] == code, (parameters, details)
    return str(details["Message"])


def settled(look: Callable[[], Json], field: str) -> Json:
    """A description, once its work has ended."""
    while (found := look())[field] in {"CREATING", "IN_PROGRESS"}:
        time.sleep(0.05)
    return found


def make_table(name: str, **more: object) -> Json:
    """A table with one item."""
    owner.create_table(TableName=name, **SCHEMA, **more)
    table = settled(lambda: owner.describe_table(TableName=name)["Table"], "TableStatus")
    owner.put_item(TableName=name, Item={"pk": {"S": "a"}})
    return table


def delete_table(name: str) -> None:
    """Returns when its name is free."""
    owner.delete_table(TableName=name)
    owner.get_waiter("table_not_exists").wait(
        TableName=name, WaiterConfig={"Delay": 0.1, "MaxAttempts": 600}
    )


def back_up(name: str) -> str:
    """The ARN of a backup that is available."""
    arn = owner.create_backup(TableName=name, BackupName="first")["BackupDetails"]["BackupArn"]
    settled(
        lambda: owner.describe_backup(BackupArn=arn)["BackupDescription"]["BackupDetails"],
        "BackupStatus",
    )
    return str(arn)


def keys() -> None:
    """No command widens a right in silence, and `explain` names the statement."""
    make_table("keyed")
    own = {"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": "${aws:PrincipalTag/tenant}"}}
    policy = statement("Allow", "GetItem", TABLES + "keyed", Sid="Own", Condition=own)
    key = put_key(
        "--name billing-service-prod --tag tenant=a", policy, statement("Deny", "Scan", Sid="Never")
    )
    key = put_key(f"{key.id} --expires-in 90d")
    assert admin(f"access-key set {key.id} --tag other=b").stderr == ""
    key.db.get_item(TableName="keyed", Key={"pk": {"S": "a"}})
    assert "user/billing-service-prod" in refused(DENIED, key.db.list_tables)
    assert "billing-service-prod, has a policy, until " in admin("access-key list").stdout

    get = 'GetItem {"TableName":"keyed","Key":{"pk":{"S":"b"}}}'
    for request, status, reason in [
        (get, 1, "it does not meet the conditions of statement Own of the identity policy"),
        (
            f"{get} --context aws:PrincipalTag/tenant=b",
            0,
            "by statement Own of the identity policy",
        ),
        ('Scan {"TableName":"keyed"}', 1, "by statement Never of the identity policy"),
        ("ListTables", 1, "no statement allows it"),
    ]:
        assert reason in admin(f"access-key explain {key.id} {request}", status=status).stdout, (
            request
        )
    for _ in range(100):
        refused(DENIED, key.db.scan, TableName="keyed")

    assert "may do everything" in admin(f"access-key put {key.id}X --expires-in 90d").stderr
    assert key.id in admin("access-key delete billing-service-prod", status=1).stderr
    for line in [
        f"delete {key.id[1:]}",
        f"set {key.id[1:]} --no-expiry",
        f"set {key.id} --remove-tag tenants",
    ]:
        admin(f"access-key {line}", status=1)
    admin("region delete eu-west-1", status=1)
    admin(f"access-key set {key.id} --no-policy")
    key.db.list_tables()
    admin(f"access-key delete {key.id}")
    refused(UNKNOWN, key.db.list_tables)


def accounts() -> None:
    """ARNs match with the account of the cluster and with the default one. Others get a warning."""
    table = make_table("ledger", StreamSpecification=STREAM)
    arn, backup, key = table["TableArn"], back_up("ledger"), put_key("--name clerk")
    assert arn == "arn:aws:dynamodb:us-east-1:012345678901:table/ledger", arn
    streams = boto3.client("dynamodbstreams", endpoint_url=owner.meta.endpoint_url)
    for account in [ACCOUNT, "000000000000"]:
        named = arn.replace(ACCOUNT, account)
        owner.scan(TableName=named)
        owner.describe_backup(BackupArn=backup.replace(ACCOUNT, account))
        streams.describe_stream(StreamArn=table["LatestStreamArn"].replace(ACCOUNT, account))
        assert key.set_policy(statement("Allow", "*"), statement("Deny", "Scan", named)) == ""
        refused(DENIED, key.db.scan, TableName="ledger")
        clerk = {"AWS": f"arn:aws:iam::{account}:user/clerk"}
        attached = statement("Deny", "DescribeTable", named, Principal=clerk)
        owner.put_resource_policy(ResourceArn=named, Policy=document(attached))
        refused(DENIED, key.db.describe_table, TableName="ledger")
    for other in [arn.replace(ACCOUNT, "111122223333"), arn.replace("us-east", "eu-west")]:
        warning = f'"{other}" can never match'
        assert warning in key.set_policy(statement("Allow", "*"), statement("Deny", "Scan", other))
        assert warning in admin("access-key list").stdout
        owner.put_resource_policy(
            ResourceArn=arn, Policy=document(statement("Deny", "Scan", other, Principal="*"))
        )
        assert warning in admin("tables").stdout


def backups() -> None:
    """Lists and restores need what they need in AWS. A backup has the tags of its own table."""
    make_table("saved", Tags=[{"Key": "team", "Value": "pay"}])
    backup, key = back_up("saved"), put_key("", statement("Allow", "*", TABLES + "*"))
    key.db.list_tables()
    key.set_policy(statement("Allow", "*", TABLES + "saved/backup/*"))
    key.db.list_backups(TableName="saved")
    refused(DENIED, key.db.list_backups)
    restore = {"BackupArn": backup, "TargetTableName": "restored"}
    key.set_policy(statement("Allow", "RestoreTableFromBackup"))
    refused(DENIED, key.db.restore_table_from_backup, **restore)
    of_items = statement("Allow", ITEM_ACTIONS, TABLES + "restored")
    key.set_policy(statement("Allow", "RestoreTableFromBackup", backup), of_items)
    key.db.restore_table_from_backup(**restore)

    delete_table("saved")
    make_table("saved", Tags=[{"Key": "team", "Value": "shop"}])
    key.set_policy(
        statement("Allow", "*", Condition={"StringEquals": {"aws:ResourceTag/team": "shop"}})
    )
    refused(DENIED, key.db.describe_backup, BackupArn=backup)
    key.set_policy(
        statement("Allow", "*", Condition={"StringEquals": {"aws:ResourceTag/team": "pay"}})
    )
    key.db.describe_backup(BackupArn=backup)


def exported(key: Caller, prefix: str) -> str:
    """How an export of `payments` ends."""
    job = key.db.export_table_to_point_in_time(
        TableArn=TABLES + "payments", S3Bucket="lake", S3Prefix=prefix
    )
    arn = job["ExportDescription"]["ExportArn"]
    end = settled(lambda: owner.describe_export(ExportArn=arn)["ExportDescription"], "ExportStatus")
    return str(end.get("FailureMessage", end["ExportStatus"]))


def imported(key: Caller, prefix: str) -> str:
    """How an import ends. One that fails has read nothing."""
    arn = key.db.import_table(
        S3BucketSource={"S3Bucket": "lake", "S3KeyPrefix": prefix},
        InputFormat="DYNAMODB_JSON",
        InputCompressionType="GZIP",
        TableCreationParameters={"TableName": f"carts-{time.time_ns()}", **SCHEMA},
    )["ImportTableDescription"]["ImportArn"]
    end = settled(
        lambda: owner.describe_import(ImportArn=arn)["ImportTableDescription"], "ImportStatus"
    )
    assert (end.get("FailureCode"), end["ImportedItemCount"]) in {
        (None, 1),
        ("S3AccessDenied", 0),
    }, end
    return str(end.get("FailureMessage", end["ImportStatus"]))


def transfers() -> None:
    """Jobs obey a Deny of S3, and no import reads what its caller may not scan."""
    lake = Path(os.environ["OBJECTS"], "lake")
    lake.mkdir()
    intern = {"AWS": f"arn:aws:iam::{ACCOUNT}:user/intern"}
    attached = document(statement("Deny", "Scan", TABLES + "payments", Principal=intern))
    make_table(
        "payments",
        Tags=[{"Key": "team", "Value": "pay"}],
        ResourcePolicy=attached,
        StreamSpecification=STREAM,
    )
    recovery = {"PointInTimeRecoveryEnabled": True}
    owner.update_continuous_backups(TableName="payments", PointInTimeRecoverySpecification=recovery)
    everything = statement("Allow", "*")
    key = put_key("", everything, statement("Deny", "s3:PutObject", "arn:aws:s3:::lake/closed/*"))
    assert "s3:PutObject" in exported(key, "closed")
    assert not (lake / "closed").exists()
    assert exported(key, "finance") == "COMPLETED"
    assert imported(key, "finance") == "COMPLETED"
    for action, resource in [("s3:ListBucket", "lake"), ("s3:GetObject", "lake/finance/*")]:
        key.set_policy(everything, statement("Deny", action, f"arn:aws:s3:::{resource}"))
        assert action in imported(key, "")

    key.set_policy(statement("Allow", "*", TABLES + "carts-*"))
    [data] = lake.glob("finance/*/*/data/*")
    no_scan = f"dynamodb:Scan on resource: {TABLES}"
    for prefix in ["", str(data.relative_to(lake))]:
        assert no_scan + "payments" in imported(key, prefix)
    # As another cluster or AWS would have written it.
    other = lake / "other/AWSDynamoDB/1/data"
    other.mkdir(parents=True)
    shutil.copy(data, other / "a.json.gz")
    assert no_scan + "*" in imported(key, "other/")
    shutil.copy(data.parent.parent / "manifest-summary.json", other.parent)
    assert no_scan + "payments" in imported(key, "other/AWSDynamoDB/1/data/")
    shutil.copy(data, lake / "own.json.gz")
    assert imported(key, "own") == "COMPLETED"

    delete_table("payments")
    key.set_policy(
        everything,
        statement("Deny", "*", Condition={"StringEquals": {"aws:ResourceTag/team": "pay"}}),
    )
    for caller in [key, put_key("--name intern")]:
        assert no_scan + "payments" in imported(caller, "finance")


def only_items_of(variable: str) -> Json:
    """Allows to get the items whose key is the value of a variable."""
    return statement(
        "Allow",
        "GetItem",
        Condition={"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": variable}},
    )


def roles() -> None:
    """A role names its callers and their tags, and a session ends with what it came from."""
    make_table("tenants")
    role = "access-key role role-of-all-tenants"
    admin(f"{role} --name tenant", status=1)
    trust = "--assumable-by gateway --assumable-by shop --session-tag Tenant"
    arn = admin(
        f"{role} --name tenant {trust}", only_items_of("${aws:PrincipalTag/tenant}")
    ).stdout.split("=")[1]
    ask = {
        "RoleArn": arn.strip(),
        "RoleSessionName": "one",
        "Tags": [{"Key": "tenant", "Value": "a"}],
    }
    own, other = ({"TableName": "tenants", "Key": {"pk": {"S": name}}} for name in "ab")
    gateway = put_key("--name gateway", statement("Allow", "DescribeLimits"))
    tenant = session(gateway.sts.assume_role(**ask))
    assert (
        tenant.sts.get_caller_identity()["Arn"] == f"arn:aws:sts::{ACCOUNT}:assumed-role/tenant/one"
    )
    refused(DENIED, tenant.db.get_item, **other)
    refused("AccessDenied", tenant.sts.assume_role, **ask)
    refused("AccessDenied", boto3.client("sts").assume_role, **ask)
    refused("SignatureDoesNotMatch", Caller(gateway.id, "wrong").sts.assume_role, **ask)
    wrong: list[tuple[str, Json]] = [
        ("AccessDenied", {"Tags": [{"Key": "team", "Value": "a"}]}),
        ("AccessDenied", {"RoleArn": os.environ["ROLE"], "Tags": []}),
        (
            "InvalidParameterValue",
            {"Tags": [{"Key": name, "Value": "a"} for name in ["tenant", "Tenant"]]},
        ),
        ("ValidationError", {"ExternalId": "other"}),
    ]
    for code, change in wrong:
        refused(code, gateway.sts.assume_role, **{**ask, **change})
    gateway.set_policy(statement("Deny", "sts:TagSession"))
    assert "sts:TagSession" in refused("AccessDenied", gateway.sts.assume_role, **ask)

    web_role = f"access-key role {os.environ['ROLE_ID']}"
    assert admin(web_role, only_items_of(f"${{{os.environ['PROVIDER']}:sub}}")).stderr == ""
    token = {
        "RoleArn": os.environ["ROLE"],
        "RoleSessionName": "web",
        "WebIdentityToken": os.environ["TOKEN"],
    }
    answer = gateway.sts.assume_role_with_web_identity(**token)
    pod = session(answer)
    pod.db.get_item(TableName="tenants", Key={"pk": {"S": answer["SubjectFromWebIdentityToken"]}})
    refused(DENIED, pod.db.get_item, **own)

    callers = [put_key("--name gateway") for _ in range(4)]
    for caller, revocation in [
        (pod, f"{web_role} --subject another"),
        (callers[0], f"access-key delete {callers[0].id}"),
        (callers[1], f"access-key put {callers[1].id}"),
        (callers[2], f"{role} --not-assumable"),
        (callers[3], f"{role} --no-session-tags"),
    ]:
        admin(f"{role} {trust}")
        tenant = session(caller.sts.assume_role(**ask))
        tenant.db.get_item(**own)
        admin(revocation)
        refused(UNKNOWN, tenant.db.get_item, **own)


def upgrade() -> None:
    """A policy that was stored at feature level 11 keeps its rights until its text changes."""
    make_table("saved")
    backup = back_up("saved")
    policy = statement("Allow", "RestoreTableFromBackup ListTables", TABLES + "*")
    first = put_key("--name keeper", policy)
    for line in ["role role-of-all-tenants --assumable-by keeper", "put"]:
        assert (
            "raise-level"
            in admin(f"access-key {line}", only_items_of("${a.example:sub}"), status=1).stderr
        )
    admin("raise-level")
    assert "below feature level 14" in admin("access-key list").stdout
    assert "below feature level 14" in first.set_policy(policy)
    for number, key in enumerate([first, put_key("--name keeper", policy)]):
        refused(DENIED, key.db.list_tables)
        key.db.restore_table_from_backup(BackupArn=backup, TargetTableName=f"restored-{number}")
        # A backup is restored to one table at a time.
        owner.get_waiter("table_exists").wait(
            TableName=f"restored-{number}", WaiterConfig={"Delay": 0.1, "MaxAttempts": 600}
        )
    assert first.set_policy({**policy, "Sid": "Changed"}) == ""
    first.db.list_tables()
    refused(
        DENIED, first.db.restore_table_from_backup, BackupArn=backup, TargetTableName="restored"
    )


for scenario in sys.argv[1:]:
    globals()[scenario]()
