//! The words of random questions, in small groups whose members match or nearly match each other.

pub(super) type Words = &'static [&'static str];

#[derive(Clone, Copy)]
pub(super) struct Group {
    /// For requests. Some are unreadable for the group's operators.
    pub(super) given: Words,
    /// For policies. All are valid.
    pub(super) listed: Words,
}

/// What a condition can be about.
#[derive(Clone, Copy)]
pub(super) struct Subject {
    pub(super) operators: Words,
    pub(super) keys: Words,
    pub(super) words: Group,
}

pub(super) const CALLERS: Words = &[
    "arn:aws:iam::000000000000:user/alice",
    "arn:aws:iam::000000000000:user/app",
    "arn:aws:sts::000000000000:assumed-role/app/alice",
    "arn:aws:sts::000000000000:assumed-role/app/bob",
    "arn:aws:sts::000000000000:assumed-role/app2/alice",
];

pub(super) const PRINCIPALS: Words = &[
    "*",
    "000000000000",
    "111122223333",
    "arn:aws:iam::000000000000:root",
    "arn:aws:iam::111122223333:root",
    "arn:aws:iam::000000000000:user/alice",
    "arn:aws:iam::000000000000:user/Alice",
    "arn:aws:iam::000000000000:user/app",
    "arn:aws:iam::111122223333:user/alice",
    "arn:aws:iam::000000000000:role/app",
    "arn:aws:iam::000000000000:role/alice",
    "arn:aws:iam::111122223333:role/app",
    "arn:aws:sts::000000000000:assumed-role/app/alice",
    "arn:aws:sts::111122223333:assumed-role/app/alice",
];

pub(super) const ACTIONS: Words = &[
    "dynamodb:GetItem",
    "dynamodb:BatchGetItem",
    "dynamodb:PutItem",
    "dynamodb:Query",
    "dynamodb:DescribeTable",
    "dynamodb:DescribeTableReplicaAutoScaling",
    "dynamodb:ListTables",
];

pub(super) const ACTION_PATTERNS: Words = &[
    "dynamodb:*",
    "dynamodb:Get*",
    "dynamodb:*Item",
    "dynamodb:???Item",
    "dynamodb:*Table*",
    "dynamodb:*e*e",
    "dynamodb:Get",
    "s3:*",
    "dax:GetItem",
];

pub(super) const RESOURCES: &[Group] = &[
    Group {
        given: &[
            "*",
            "arn:aws:dynamodb:us-east-1:000000000000:table/Books",
            "arn:aws:dynamodb:eu-west-1:000000000000:table/Books",
            "arn:aws:dynamodb:us-east-1:000000000000:table/books",
            "arn:aws:dynamodb:us-east-1:000000000000:table/Books/index/ByTitle",
        ],
        listed: &[
            "arn:aws:dynamodb:*:*:*",
            "arn:aws:dynamodb:*:*:table/Books",
            "arn:aws:dynamodb:*:*:table/Books*",
            "arn:aws:dynamodb:*:*:table/Books/*",
            "arn:aws:dynamodb:*:*:table/?ooks",
            "arn:aws:dynamodb:*:*:table/*/index/*",
            "arn:aws:dynamodb:us-*:000000000000:table/*",
            "arn:aws:dynamodb:*:111122223333:table/*",
            "arn:aws:dynamodb:::table/Books",
            "arn:aws:DynamoDB:*:*:*",
            "arn:*:*:*:*:*",
            "arn:*",
        ],
    },
    // Colons in the last part, and patterns of fewer than six parts.
    Group {
        given: &[
            "arn:aws:dynamodb:us-east-1:000000000000:table/Books",
            "arn:aws:dynamodb:us-east-1:000000000000:table/Books/stream/2024-02-29T12:00:00.000",
            "arn:aws:dynamodb::000000000000:global-table/Books",
        ],
        listed: &[
            "arn:aws:dynamodb:*:*:table/Books/stream/*",
            "arn:aws:dynamodb:*:*:table/*:00:*",
            "arn:aws:dynamodb:*:*:*T12?00?00.000",
            "arn:aws:dynamodb:*:*:00:00.000",
            "arn:aws:dynamodb::*:*",
            "arn:aws:dynamodb:?*:*:*",
            "arn:aws:dynamodb:us-east-1:*",
            "arn:aws:dynamodb:*",
        ],
    },
    // Variables.
    Group {
        given: &[
            "arn:aws:dynamodb:us-east-1:000000000000:table/alice",
            "arn:aws:dynamodb:us-east-1:000000000000:table/alice-red",
            "arn:aws:dynamodb:us-east-1:000000000000:table/red",
            "arn:aws:dynamodb:us-east-1:000000000000:table/a*",
            "arn:aws:dynamodb:us-east-1:000000000000:table/r:d",
            "arn:aws:dynamodb:us-east-1:000000000000:table/${aws:username}",
        ],
        listed: &[
            "arn:aws:dynamodb:*:*:table/${aws:username}",
            "arn:aws:dynamodb:*:*:table/${AWS:UserName}*",
            "arn:aws:dynamodb:*:*:table/${aws:username}-${aws:PrincipalTag/team}",
            "arn:aws:dynamodb:*:*:table/*${aws:PrincipalTag/team}",
            "arn:aws:dynamodb:*:*:table/*${aws:PrincipalTag/team, 'red'}",
            "arn:aws:dynamodb:*:*:table/${aws:PrincipalTag/team, 'r:d'}",
            "arn:aws:dynamodb:*:*:table/${aws:username, 'a*'}",
            "arn:aws:dynamodb:*:*:table/a${*}",
            "arn:aws:dynamodb:*:*:table/r${?}d",
            "arn:aws:dynamodb:*:*:table/${$}*",
        ],
    },
];

/// The keys that variables refer to, with their values.
pub(super) const VARIABLES: &[(&str, Words)] = &[
    ("aws:username", &["alice", "alice", "alice", "Alice", "a*", "*"]),
    ("aws:PrincipalTag/team", &["red", "red", "red", "r?d", "r:d", "", "${aws:username}"]),
];

pub(super) const STRING: Words = &[
    "StringEquals",
    "StringNotEquals",
    "StringEqualsIgnoreCase",
    "StringNotEqualsIgnoreCase",
    "StringLike",
    "StringNotLike",
];

const NUMERIC: Words = &[
    "NumericEquals",
    "NumericNotEquals",
    "NumericLessThan",
    "NumericLessThanEquals",
    "NumericGreaterThan",
    "NumericGreaterThanEquals",
];

const DATE: Words = &[
    "DateEquals",
    "DateNotEquals",
    "DateLessThan",
    "DateLessThanEquals",
    "DateGreaterThan",
    "DateGreaterThanEquals",
];

const PARTITION_KEYS: Words = &[
    "dynamodb:LeadingKeys",
    "dynamodb:FirstPartitionKeyValues",
    "dynamodb:SecondPartitionKeyValues",
    "dynamodb:ThirdPartitionKeyValues",
    "dynamodb:FourthPartitionKeyValues",
];

const TIME_KEYS: Words = &["aws:CurrentTime", "aws:EpochTime", "aws:TokenIssueTime"];

pub(super) const SUBJECTS: &[Subject] = &[
    // Plain words, and those that JSON can write without quotes.
    Subject {
        operators: STRING,
        keys: &[
            "dynamodb:Attributes",
            "dynamodb:Select",
            "dynamodb:ReturnValues",
            "dynamodb:ReturnConsumedCapacity",
            "dynamodb:EnclosingOperation",
            "aws:RequestedRegion",
            "aws:PrincipalType",
            "aws:PrincipalAccount",
            "aws:ResourceAccount",
        ],
        words: Group {
            given: &["ALL_OLD", "ALL_NEW", "all_old", "NONE", "", "7", "07", "true"],
            listed: &["ALL_OLD", "All_New", "ALL_*", "*L*L*", "N??E", "*", "?*", "", "7", "true"],
        },
    },
    // Characters of several bytes, and those whose lower case is not simple.
    Subject {
        operators: STRING,
        keys: &["aws:UserAgent", "aws:TagKeys", "aws:RequestTag/Owner"],
        words: Group {
            given: &["é", "É", "e\u{301}", "🦀", "ΟΔΟΣ", "οδος", "οδοσ", "ß", "İ", "\u{212a}"],
            listed: &["é", "É", "?", "??", "*?Σ", "ΟΔΟΣ", "οδος", "SS", "ẞ", "i\u{307}", "k"],
        },
    },
    // Variables.
    Subject {
        operators: STRING,
        keys: PARTITION_KEYS,
        words: Group {
            given: &["alice", "alice", "ALICE", "alice#red", "red", "a*", "", "${aws:username}"],
            listed: &[
                "${aws:username}",
                "${AWS:USERNAME}",
                "${aws:username}*",
                "${aws:username}#${aws:PrincipalTag/team}",
                "${aws:username, 'a*'}",
                "${aws:PrincipalTag/TEAM}",
                "*${aws:PrincipalTag/team, 'red'}",
                "${aws:PrincipalTag/team, ''}",
                "${aws:PrincipalTag/other, 'alice'}",
                "${dynamodb:LeadingKeys}",
            ],
        },
    },
    // Characters that are special, here or in other languages of patterns.
    Subject {
        operators: STRING,
        keys: &["aws:userid", "aws:ResourceTag/team", "aws:PrincipalTag/other"],
        words: Group {
            given: &["a*", "a?", "a$", "ab", "a.", "a:b", "a\\b", "a\nb", "${*}"],
            listed: &["a${*}", "a${?}", "a${$}", "a$", "a*", "a?", "a.", "a?b", "a\\*", "${$}{*}"],
        },
    },
    Subject {
        operators: NUMERIC,
        keys: PARTITION_KEYS,
        words: Group {
            given: &["0", "-0", "2", "10", "010", "10.0", "-1.5", "-1.25", "1e1", "+2", ".5", ""],
            listed: &["0", "0.0", "2", "10", "10.00", "9.99", "-1.5", "-1.50", "-2"],
        },
    },
    // At the limit of 15 digits.
    Subject {
        operators: NUMERIC,
        keys: &["aws:EpochTime", "aws:RequestTag/size"],
        words: Group {
            given: &[
                "999999999999999",
                "999999999999998",
                "-999999999999999",
                "1000000000000000",
                "0.30000000000001",
                "0.3",
                "3.",
            ],
            listed: &["999999999999999", "-999999999999999", "0.30000000000001", "0.3"],
        },
    },
    // Around the end of a leap day.
    Subject {
        operators: DATE,
        keys: TIME_KEYS,
        words: Group {
            given: &[
                "2024-03-01T00:00:00Z",
                "2024-03-01T00:00:00.001Z",
                "2024-02-29T23:59:59.999Z",
                "2024-02-29T20:30-03:30",
                "2024-02-29",
                "1709251200",
                "1709251201",
                "2024-03-01T00:00:00",
                "today",
            ],
            listed: &[
                "2024-03-01",
                "2024-03-01T00:00Z",
                "2024-03-01T00:00:01Z",
                "2024-03-01T00:00:00.001Z",
                "2024-03-01T05:30:00+05:30",
                "2024-02-29T15:59:59.999-08:00",
                "2024-02-29T00:00:00Z",
                "1709251200",
            ],
        },
    },
    // The epoch, and the leap years of centuries.
    Subject {
        operators: DATE,
        keys: TIME_KEYS,
        words: Group {
            given: &["0", "951868800", "4107542400", "1969-12-31T23:59:59Z", "2100-02-29"],
            listed: &[
                "0",
                "1970-01-01",
                "1970-01-01T00:59:59+01:00",
                "2000-02-29T23:00-01:00",
                "2100-02-28T23:00-01:00",
                "2100-03-01",
            ],
        },
    },
    Subject {
        operators: &["Bool"],
        keys: &[
            "aws:SecureTransport",
            "aws:ViaAWSService",
            "aws:PrincipalIsAWSService",
            "dynamodb:FullTableScan",
        ],
        words: Group {
            given: &["true", "false", "True", "FALSE", "1"],
            listed: &["true", "false", "TRUE", "False"],
        },
    },
    Subject {
        operators: &["BinaryEquals"],
        keys: PARTITION_KEYS,
        words: Group {
            given: &["YQ==", "yQ==", "YWI=", "+/8=", "not base64"],
            listed: &["YQ==", "YWI=", "YWJj", "+/8="],
        },
    },
    Subject {
        operators: &["IpAddress", "NotIpAddress"],
        keys: &["aws:SourceIp"],
        words: Group {
            given: &[
                "203.0.113.7",
                "203.0.113.127",
                "203.0.113.128",
                "198.51.100.7",
                "2001:db8::7",
                "2001:DB8:0:0:0:0:0:6",
                "2001:db8:8000::",
                "203.0.113",
            ],
            listed: &[
                "203.0.113.7",
                "203.0.113.6/31",
                "203.0.113.7/32",
                "203.0.113.0/25",
                "203.0.113.200/24",
                "0.0.0.0/0",
                "2001:db8::7",
                "2001:db8::6/128",
                "2001:db8::7/127",
                "2001:DB8::/32",
                "2001:db8::/33",
                "::/0",
            ],
        },
    },
    Subject {
        operators: &["ArnEquals", "ArnLike", "ArnNotEquals", "ArnNotLike"],
        keys: &["aws:PrincipalArn", "aws:ResourceTag/owner"],
        words: Group {
            given: &[
                "arn:aws:iam::000000000000:user/alice",
                "arn:aws:iam::000000000000:user/Alice",
                "arn:aws:iam::000000000000:role/red",
                "arn:aws:iam::000000000000:role/x:user/alice",
                "arn:aws:iam::111122223333:user/alice",
                "alice",
            ],
            listed: &[
                "*",
                "arn:aws:iam::000000000000:user/alice",
                "arn:aws:iam::*:user/alice",
                "arn:aws:iam::*:user/?lice",
                "arn:aws:iam::000000000000:*",
                "arn:aws:iam::*:role/*",
                "arn:aws:iam::*:user/${aws:username}",
                "arn:aws:iam::*:role/${aws:PrincipalTag/team, 'red'}",
            ],
        },
    },
];
