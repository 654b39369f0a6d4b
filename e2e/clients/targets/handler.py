"""A handler for Lambda, written as for AWS. It appends the records to `records` in FOLDER.

It fails once on some records: if the first of a batch is one of them, by raising.
"""

import json
import os
from pathlib import Path
from typing import Any

from aws_lambda_powertools.utilities.batch import (
    BatchProcessor,
    EventType,
    process_partial_response,
)
from aws_lambda_powertools.utilities.data_classes.dynamo_db_stream_event import DynamoDBRecord
from aws_lambda_powertools.utilities.typing import LambdaContext

FOLDER = Path(os.environ["FOLDER"])
PROCESSOR = BatchProcessor(event_type=EventType.DynamoDBStreams)


def store(record: DynamoDBRecord) -> None:
    # Powertools goes on after a failure, but the later changes of an item have to wait.
    if PROCESSOR.fail_messages:
        raise RuntimeError("an earlier record has failed")
    mark = FOLDER / record.event_id
    if record.dynamodb.new_image["n"] % 7 == 3 and not mark.exists():
        mark.touch()
        raise RuntimeError("this record fails once")
    with (FOLDER / "records").open("a") as file:
        file.write(json.dumps(record.raw_event) + "\n")


def handle(event: dict[str, Any], context: LambdaContext) -> Any:
    return process_partial_response(event, store, PROCESSOR, context)
