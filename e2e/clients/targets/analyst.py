"""Prints the changes of counters that DuckDB finds in a folder of a trigger's files: analyst.py FOLDER."""

import json
import re
import sys
from pathlib import Path

import duckdb

QUERY = """
SELECT eventID, dynamodb.Keys.pk.S, dynamodb.NewImage.n.N
FROM read_json(?) ORDER BY dynamodb.SequenceNumber
"""
HOURLY = re.compile(r"shop/orders/(\d{4})/(\d\d)/(\d\d)/(\d\d)/\1-\2-\3-\4-[\w-]+\.json\.gz")


def main(folder: Path) -> None:
    # One listing: the trigger goes on writing, and a later change must not show without an earlier one.
    files = sorted(folder.glob("**/*.gz"))
    while files != (now := sorted(folder.glob("**/*.gz"))):
        files = now
    assert all(HOURLY.fullmatch(str(file.relative_to(folder))) for file in files), files
    rows = duckdb.execute(QUERY, [[str(file) for file in files]]).fetchall() if files else []
    records = [
        {
            "eventID": str(event),
            "dynamodb": {"Keys": {"pk": {"S": key}}, "NewImage": {"n": {"N": n}}},
        }
        for event, key, n in rows
    ]
    print(json.dumps(records))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
