"""Requests that botocore signs, with an access key or a session: odd ones must be accepted, changed ones must not.

The argument is the seed. The role in ROLE trusts the token in TOKEN.
"""

from __future__ import annotations

import datetime
import http.client
import json
import os
import random
import sys
import urllib.parse
from collections.abc import Callable
from dataclasses import dataclass
from unittest import mock

import boto3
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

VALID, WRONG = 1000, 200
ENDPOINT = urllib.parse.urlsplit(os.environ["AWS_ENDPOINT_URL"]).netloc
CHANCE = random.Random(int(sys.argv[1]))
PATHS = ["/", "/", "//", "/db", "/db/", "/a//b", "/a/./b/../c", "/a%20b", "/%E2%82%AC/~x_-.", "/a+b=c", "/.."]
QUERIES = ["", "", "a", "a=", "b=2&a=1", "a=2&a=1", "A=1&a=1", "a=%20%2F", "%E2%82%AC=~", "a-b=1&a=2"]
HEADERS = [
    [("X-Custom", "  two   words ")],
    [("x-custom-list", "b"), ("X-Custom-List", "a")],
    [("X-Empty", "")],
    [("X-Quoted", '"a  b"')],
    [("X-Tab", "a\tb")],
    [("X-Amz-Meta-Note", "a,b;c=d")],
    [("X-Amz-User-Agent", "browser/1.0 (a; b)")],
    [("X-Amzn-Trace-Id", "Root=1-0-0")],
    [("User-Agent", "odd/1.0")],
    [("Accept-Encoding", "identity")],
    [("Zz_9.~", "last")],
]
BODIES = ["{}", " {\r\n} ", '{"Limit": 1}', '{"ExclusiveStartTableName": "abc"}', '{"\u20ac": "' + "x" * 70_000 + '"}']


@dataclass
class Sent:
    """What goes over the wire."""

    target: str
    headers: list[tuple[str, str]]
    body: bytes

    def replace(self, name: str, change: Callable[[str], str | None]) -> None:
        """Changes a header, or removes it."""
        changed = [(have, change(value) if have == name else value) for have, value in self.headers]
        self.headers = [(have, value) for have, value in changed if value is not None]

    def answer(self) -> tuple[int, str]:
        """The status and the body of the answer."""
        connection = http.client.HTTPConnection(ENDPOINT, timeout=30)
        connection.putrequest("POST", self.target, skip_host=True, skip_accept_encoding=True)
        for name, value in self.headers:
            connection.putheader(name, value)
        connection.putheader("Content-Length", str(len(self.body)))
        connection.endheaders(self.body)
        with connection.getresponse() as response:
            return response.status, response.read().decode()


def session() -> Credentials:
    """Temporary credentials."""
    made = boto3.client("sts").assume_role_with_web_identity(
        RoleArn=os.environ["ROLE"], RoleSessionName="odd+=,.@-_", WebIdentityToken=os.environ["TOKEN"]
    )["Credentials"]
    return Credentials(made["AccessKeyId"], made["SecretAccessKey"], made["SessionToken"])


KEY = Credentials(os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"])
SESSION, OTHER = session(), session()


def signed(
    credentials: Credentials | None = None, service: str = "dynamodb", region: str = "us-east-1", minutes: int = 0
) -> Sent:
    """A ListTables in some odd form, by a clock that is some minutes off."""
    target = CHANCE.choice(PATHS) + ("?" + query if (query := CHANCE.choice(QUERIES)) else "")
    body = CHANCE.choice(BODIES).encode()
    request = AWSRequest("POST", f"http://{ENDPOINT}{target}", data=body)
    host = CHANCE.choice([ENDPOINT, "dynamodb.us-east-1.amazonaws.com", "DB.example:8443", "[::1]:8000"])
    headers = [
        ("Host", host),
        ("Content-Type", CHANCE.choice(["application/x-amz-json-1.0", "application/json"])),
        ("X-Amz-Target", "DynamoDB_20120810.ListTables"),
        *(header for group in CHANCE.sample(HEADERS, CHANCE.randrange(5)) for header in group),
    ]
    CHANCE.shuffle(headers)
    for name, value in headers:
        request.headers[name] = value
    now = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(minutes=minutes or CHANCE.randint(-13, 13))
    with mock.patch("botocore.auth.get_current_datetime", return_value=now):
        SigV4Auth(credentials or CHANCE.choice([KEY, SESSION]), service, region).add_auth(request)
    sent = Sent(target, list(request.headers.items()), body)
    sent.replace("Authorization", lambda it: it.replace(", ", CHANCE.choice([",", ", ", ",  "])))
    return sent


def changed(name: str, change: Callable[[str], str | None], credentials: Credentials | None = None) -> Sent:
    """A request whose header is changed after it was signed."""
    sent = signed(credentials)
    sent.replace(name, change)
    return sent


def flipped(text: str, at: int) -> str:
    """The text with another character at this place."""
    return text[:at] + ("1" if text[at] == "0" else "0") + text[at:][1:]


def extended(target: str = "", header: tuple[str, str] | None = None, body: bytes = b"") -> Sent:
    """A request that has more than was signed."""
    sent = signed()
    joint = "&" if "?" in sent.target else "?"
    return Sent(sent.target + (target and joint + target), sent.headers + ([header] if header else []), sent.body + body)


TOKEN = "X-Amz-Security-Token"
FORGERIES: list[Callable[[], Sent]] = [
    lambda: signed(Credentials(KEY.access_key, KEY.secret_key + "x")),
    lambda: signed(Credentials(KEY.access_key + "x", KEY.secret_key)),
    lambda: signed(Credentials(KEY.access_key, KEY.secret_key, SESSION.token)),
    lambda: signed(Credentials(SESSION.access_key, SESSION.secret_key)),
    lambda: signed(Credentials(SESSION.access_key, SESSION.secret_key, OTHER.token)),
    lambda: signed(Credentials(SESSION.access_key, OTHER.secret_key, SESSION.token)),
    lambda: signed(Credentials(SESSION.access_key, SESSION.secret_key, flipped(SESSION.token, CHANCE.randrange(200)))),
    lambda: signed(service=CHANCE.choice(["s3", "sts", "application-autoscaling"])),
    lambda: signed(region="eu-west-1"),
    lambda: signed(minutes=CHANCE.choice([-16, 16, -1440])),
    lambda: changed("Authorization", lambda it: flipped(it, -CHANCE.randint(1, 64))),
    lambda: changed("Authorization", lambda it: it.replace("host;", "")),
    lambda: changed("Authorization", lambda it: None),
    lambda: changed("X-Amz-Target", lambda it: it.replace("ListTables", "DescribeLimits")),
    lambda: changed("X-Amz-Date", lambda it: flipped(it, -2)),
    lambda: changed("Host", lambda it: "other.example"),
    lambda: changed(TOKEN, lambda it: None, SESSION),
    lambda: extended(header=(TOKEN, SESSION.token)),
    lambda: extended(target="more=1"),
    lambda: extended(body=b" "),
]
ERRORS = {"InvalidSignature", "UnrecognizedClient", "IncompleteSignature", "MissingAuthenticationToken"}


def main() -> None:
    """Sends both kinds in turns, so that failures would be seen to lock a key out."""
    for count in range(VALID):
        sent = signed()
        status, body = sent.answer()
        assert status == 200, (sent.target, sent.headers, body)
        if count % (VALID // WRONG) == 0:
            sent = FORGERIES[count * WRONG // VALID % len(FORGERIES)]()
            status, body = sent.answer()
            error = json.loads(body).get("__type", "").partition("#")[2].removesuffix("Exception")
            assert status == 400 and error in ERRORS, (sent.target, sent.headers, body)
    print(f"evidence: signatures odd_accepted={VALID} wrong_refused={WRONG}")


main()
