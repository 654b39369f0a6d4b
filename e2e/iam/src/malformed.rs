//! Documents that the grammar refuses. Each has one fault, and would be valid without it.

/// A document that must be refused.
#[derive(Clone, Debug)]
pub struct Malformed {
    /// The fault.
    pub name: String,
    /// Whether it is offered as a resource policy, or else as an identity or session policy.
    pub is_resource_policy: bool,
    /// Text, because some faults cannot be held in a parsed value.
    pub text: String,
}

/// Faults, each with the text that has it.
type Faults = &'static [(&'static str, &'static str)];

/// `…` stands for the members of a valid statement.
const DOCUMENTS: Faults = &[
    ("no text", ""),
    ("cut short", r#"{"Statement": {…}"#),
    ("text after the end", r#"{"Statement": {…}} {}"#),
    ("a list at the top", r#"[{"Statement": {…}}]"#),
    ("no Statement", r#"{"Version": "2012-10-17"}"#),
    ("an empty list of statements", r#"{"Statement": []}"#),
    ("a statement that is a string", r#"{"Statement": ["Allow"]}"#),
    ("an unknown Version", r#"{"Version": "2012-10-18", "Statement": {…}}"#),
    ("a Version that is a number", r#"{"Version": 2012, "Statement": {…}}"#),
    ("an unknown member at the top", r#"{"Comment": "x", "Statement": {…}}"#),
    ("Statement twice", r#"{"Statement": {…}, "Statement": {…}}"#),
    ("a Sid twice", r#"{"Statement": [{"Sid": "A", …}, {"Sid": "A", …}]}"#),
    ("an unknown member of a statement", r#"{"Statement": {…, "Conditions": {}}}"#),
    ("Effect twice", r#"{"Statement": {…, "Effect": "Deny"}}"#),
    ("Action and NotAction", r#"{"Statement": {…, "NotAction": "dynamodb:Scan"}}"#),
    ("Resource and NotResource", r#"{"Statement": {…, "NotResource": "arn:aws:s3:::b"}}"#),
    ("Principal in an identity policy", r#"{"Statement": {…, "Principal": "*"}}"#),
];

const STATEMENTS: Faults = &[
    ("no Effect", r#""Action": "*", "Resource": "*""#),
    ("an Effect in lower case", r#""Effect": "allow", "Action": "*", "Resource": "*""#),
    ("no Action", r#""Effect": "Allow", "Resource": "*""#),
    ("no Resource", r#""Effect": "Allow", "Action": "*""#),
    ("an empty list of actions", r#""Effect": "Allow", "Action": [], "Resource": "*""#),
    ("an action without a service", r#""Effect": "Allow", "Action": "Scan", "Resource": "*""#),
    ("an action that is a number", r#""Effect": "Allow", "Action": [1], "Resource": "*""#),
    (
        "NotPrincipal in an identity policy",
        r#""Effect": "Deny", "NotPrincipal": {"AWS": "*"}, "Action": "*", "Resource": "*""#,
    ),
];

const RESOURCES: Faults = &[
    ("an empty list of resources", "[]"),
    ("a resource that is no ARN", r#""table/Books""#),
    ("an empty resource", r#""""#),
    ("a variable for the region", r#""arn:aws:dynamodb:${aws:RequestedRegion}:*:table/Books""#),
    ("a variable in a short ARN", r#""arn:aws:dynamodb:*:${aws:PrincipalAccount}""#),
    ("an unknown variable in a resource", r#""arn:aws:dynamodb:*:*:table/${aws:nickname}""#),
];

const CONDITIONS: Faults = &[
    ("a Condition that is a list", r#"[{"Bool": {"aws:SecureTransport": true}}]"#),
    ("an operator without a key", r#"{"StringEquals": "alice"}"#),
    ("an unknown operator", r#"{"StringContains": {"aws:username": "a"}}"#),
    ("an unknown prefix", r#"{"ForEachValue:StringEquals": {"aws:TagKeys": "a"}}"#),
    ("two prefixes", r#"{"ForAllValues:ForAnyValue:StringEquals": {"aws:TagKeys": "a"}}"#),
    ("Null with IfExists", r#"{"NullIfExists": {"aws:username": true}}"#),
    ("Null with a prefix", r#"{"ForAllValues:Null": {"aws:TagKeys": true}}"#),
    ("an operator twice", r#"{"Null": {"aws:userid": true}, "Null": {"aws:username": true}}"#),
    ("a key twice", r#"{"StringEquals": {"aws:username": "a", "aws:username": "b"}}"#),
    ("an unknown key", r#"{"StringEquals": {"dynamodb:LeadingKey": "a"}}"#),
    ("an unknown variable in a value", r#"{"StringEquals": {"aws:username": "${aws:nickname}"}}"#),
    ("an empty list of values", r#"{"StringEquals": {"aws:username": []}}"#),
    ("a value that is null", r#"{"StringEquals": {"aws:username": null}}"#),
    ("a list in a list of values", r#"{"StringEquals": {"aws:username": [["a"]]}}"#),
    ("a word for a number", r#"{"NumericEquals": {"aws:EpochTime": "ten"}}"#),
    ("a number with an exponent", r#"{"NumericEquals": {"aws:EpochTime": "1e3"}}"#),
    ("a number of 16 digits", r#"{"NumericEquals": {"aws:EpochTime": "1234567890123456"}}"#),
    ("a variable for a number", r#"{"NumericEquals": {"aws:EpochTime": "${aws:EpochTime}"}}"#),
    ("a thirteenth month", r#"{"DateEquals": {"aws:CurrentTime": "2024-13-01"}}"#),
    ("a leap day in a common year", r#"{"DateEquals": {"aws:CurrentTime": "2023-02-29"}}"#),
    ("a time without a zone", r#"{"DateEquals": {"aws:CurrentTime": "2024-01-01T00:00:00"}}"#),
    ("a wildcard in a date", r#"{"DateEquals": {"aws:CurrentTime": "2024-01-*"}}"#),
    ("Bool with yes", r#"{"Bool": {"aws:SecureTransport": "yes"}}"#),
    ("Null with a number", r#"{"Null": {"aws:username": 1}}"#),
    ("a binary that is not base64", r#"{"BinaryEquals": {"dynamodb:LeadingKeys": "!!!!"}}"#),
    ("an address with a byte of 256", r#"{"IpAddress": {"aws:SourceIp": "203.0.113.256"}}"#),
    ("a prefix too long for IPv4", r#"{"IpAddress": {"aws:SourceIp": "203.0.113.0/33"}}"#),
    ("a prefix too long for IPv6", r#"{"NotIpAddress": {"aws:SourceIp": "2001:db8::/129"}}"#),
    ("ArnLike with no ARN", r#"{"ArnLike": {"aws:PrincipalArn": "user/*"}}"#),
    (
        "ArnLike with a variable for the account",
        r#"{"ArnLike": {"aws:PrincipalArn": "arn:aws:iam::${aws:ResourceAccount}:user/*"}}"#,
    ),
];

/// Members of a statement in a resource policy, besides its action and resource.
const RESOURCE_STATEMENTS: Faults = &[
    ("no Principal", r#""Effect": "Allow""#),
    ("NotPrincipal with Allow", r#""Effect": "Allow", "NotPrincipal": {"AWS": "000000000000"}"#),
    (
        "Principal and NotPrincipal",
        r#""Effect": "Deny", "Principal": "*", "NotPrincipal": {"AWS": "000000000000"}"#,
    ),
];

const PRINCIPALS: Faults = &[
    ("an ARN without its kind", r#""arn:aws:iam::000000000000:user/alice""#),
    ("an empty list of principals", r#"{"AWS": []}"#),
    ("an account of 11 digits", r#"{"AWS": "00000000000"}"#),
    ("a wildcard for users", r#"{"AWS": "arn:aws:iam::000000000000:user/*"}"#),
    ("a wildcard for accounts", r#"{"AWS": "arn:aws:iam::*:root"}"#),
    ("a wildcard for sessions", r#"{"AWS": "arn:aws:sts::000000000000:assumed-role/app/*"}"#),
    (
        "an assumed role without a session",
        r#"{"AWS": "arn:aws:sts::000000000000:assumed-role/app"}"#,
    ),
    ("a group", r#"{"AWS": "arn:aws:iam::000000000000:group/admins"}"#),
    ("a service", r#"{"Service": "lambda.amazonaws.com"}"#),
    ("an identity provider", r#"{"Federated": "accounts.google.com"}"#),
];

/// All malformed documents.
pub fn malformed() -> Vec<Malformed> {
    let valid = r#""Effect": "Allow", "Action": "*", "Resource": "*""#;
    let anything = r#""Action": "*", "Resource": "*""#;
    let policy =
        |members: &str| format!(r#"{{"Version": "2012-10-17", "Statement": [{{{members}}}]}}"#);

    let mut all = Vec::new();
    let mut add = |faults: Faults, is_resource_policy, document: &dyn Fn(&str) -> String| {
        all.extend(faults.iter().map(|&(name, fault)| Malformed {
            name: name.to_owned(),
            is_resource_policy,
            text: document(fault),
        }));
    };
    add(DOCUMENTS, false, &|fault| fault.replace('…', valid));
    add(STATEMENTS, false, &policy);
    add(RESOURCES, false, &|fault| {
        policy(&format!(r#""Effect": "Allow", "Action": "*", "Resource": {fault}"#))
    });
    add(CONDITIONS, false, &|fault| policy(&format!(r#"{valid}, "Condition": {fault}"#)));
    add(RESOURCE_STATEMENTS, true, &|fault| policy(&format!("{fault}, {anything}")));
    add(PRINCIPALS, true, &|fault| policy(&format!(r#"{valid}, "Principal": {fault}"#)));
    all
}
