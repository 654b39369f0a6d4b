"""Application Auto Scaling with an unmodified boto3, at the endpoint of DynamoDB.

`register` gives a new table targets and policies. `check` expects them, and deletes them.
"""

import sys
from typing import Any

import boto3

RESOURCE = {"ServiceNamespace": "dynamodb", "ResourceId": "table/scaled"}
KINDS = ["Read", "Write"]
scaling = boto3.client("application-autoscaling")


def target(kind: str) -> dict[str, str]:
    """The parameters that name the target of reads or of writes."""
    return {**RESOURCE, "ScalableDimension": f"dynamodb:table:{kind}CapacityUnits"}


def tracking(kind: str) -> dict[str, Any]:
    """The configuration of its policy."""
    return {
        "TargetValue": 62.5,
        "PredefinedMetricSpecification": {"PredefinedMetricType": f"DynamoDB{kind}CapacityUtilization"},
        "ScaleOutCooldown": 30,
        "ScaleInCooldown": 60,
        "DisableScaleIn": False,
    }


def register() -> None:
    """Creates the table, its targets and their policies."""
    boto3.client("dynamodb").create_table(
        TableName="scaled",
        AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        ProvisionedThroughput={"ReadCapacityUnits": 5, "WriteCapacityUnits": 5},
    )
    for kind in KINDS:
        scaling.register_scalable_target(**target(kind), MinCapacity=5, MaxCapacity=5000, Tags={"kind": kind})
        scaling.put_scaling_policy(
            **target(kind),
            PolicyName=kind,
            PolicyType="TargetTrackingScaling",
            TargetTrackingScalingPolicyConfiguration=tracking(kind),
        )


def check() -> None:
    """Reads all of that, page by page, and deletes it."""
    pages = scaling.get_paginator("describe_scalable_targets").paginate(
        ServiceNamespace="dynamodb", PaginationConfig={"PageSize": 1}
    )
    for kind, page in zip(KINDS, list(pages), strict=True):
        [found] = page["ScalableTargets"]
        assert (found["MinCapacity"], found["MaxCapacity"]) == (5, 5000), found
        assert scaling.list_tags_for_resource(ResourceARN=found["ScalableTargetARN"])["Tags"] == {"kind": kind}
        [policy] = scaling.describe_scaling_policies(**target(kind))["ScalingPolicies"]
        assert policy["TargetTrackingScalingPolicyConfiguration"] == tracking(kind), policy
        scaling.deregister_scalable_target(**target(kind))
        try:
            scaling.delete_scaling_policy(**target(kind), PolicyName=kind)
        except scaling.exceptions.ObjectNotFoundException as error:
            assert "No scaling policy found" in str(error), error
        else:
            sys.exit("the policy has outlived its target")


{"register": register, "check": check}[sys.argv[1]]()
