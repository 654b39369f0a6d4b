"""Takes signed webhooks at port 8080, and appends their records to a file: service.py HOST KEY FILE.

Each record gets the name of the format in which it came.
"""

import json
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

from cloudevents.core.formats.json import JSONFormat
from standardwebhooks.webhooks import Webhook, WebhookVerificationError

HOST, KEY, FILE = sys.argv[1:]


def data_of(event: Any) -> Any:
    parsed = JSONFormat().read(None, json.dumps(event))
    assert parsed.get_id() == parsed.get_data()["eventID"]
    return parsed.get_data()


def records_of(content_type: str, body: Any) -> tuple[str, list[Any]]:
    if content_type == "application/cloudevents+json":
        return "CloudEvents", [data_of(body)]
    if content_type == "application/cloudevents-batch+json":
        return "CloudEventsBatch", [data_of(event) for event in body]
    return "Lambda", body["Records"]


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        try:
            sent = self.rfile.read(int(self.headers["content-length"]))
            body = Webhook(KEY).verify(sent, dict(self.headers))
        except WebhookVerificationError:
            self.send_error(401)
            return
        name, records = records_of(self.headers["content-type"], body)
        with Path(FILE).open("a") as file:
            file.writelines(json.dumps(record | {"format": name}) + "\n" for record in records)
        self.send_response(204)
        self.end_headers()


if __name__ == "__main__":
    HTTPServer((HOST, 8080), Handler).serve_forever()
