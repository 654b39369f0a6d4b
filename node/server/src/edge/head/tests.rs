use super::*;

fn parse(text: &str) -> Result<Option<Head<'_>>, Refusal> {
    Head::parse(text.as_bytes(), &Limits::default())
}

fn head(text: &str) -> Head<'_> {
    parse(text).expect("accepted").expect("whole")
}

#[track_caller]
fn check(text: &str, expected: Result<Option<Length>, Refusal>) {
    assert_eq!(parse(text).map(|head| Some(head?.length)), expected, "{text:?}");
}

#[test]
fn a_head_says_where_its_body_ends() {
    let bytes = |count| Ok(Some(Length::Bytes(count)));
    check("POST / HTTP/1.1\r\nHost: a\r\n\r\n", bytes(0));
    check("\r\nPOST / HTTP/1.1\nHost: a\n\n", bytes(0));
    check("POST / HTTP/1.1\r\nCONTENT-LENGTH:5\r\n\r\nabc", bytes(5));
    check("POST / HTTP/1.1\r\ncontent-length: 5\t\r\n\r\n", bytes(5));
    check("POST / HTTP/1.1\r\nTransfer-Encoding: Chunked\r\n\r\n", Ok(Some(Length::Chunked)));
}

#[test]
fn a_head_is_whole_with_its_last_byte() {
    let text = "\r\nPOST /a?b HTTP/1.1\r\ncontent-length: 2\r\n\r\n";
    (0..text.len()).for_each(|end| check(&text[..end], Ok(None)));
    let with_body = format!("{text}{{}}");
    let head = head(&with_body);
    assert_eq!((head.bytes, head.uri.path(), head.uri.query()), (text.len(), "/a", Some("b")));
}

#[test]
fn ambiguous_lengths_are_refused() {
    let head = |lines: &str| format!("POST / HTTP/1.1\r\n{lines}\r\n\r\n");
    for lines in [
        "Content-Length: 5\r\nContent-Length: 5",
        "Content-Length: 5\r\nHost: a\r\ncontent-length: 6",
        "Content-Length: 5, 5",
        "Content-Length: +5",
        "Content-Length: -5",
        "Content-Length: 0x5",
        "Content-Length:",
        "Content-Length: 18446744073709551616",
    ] {
        check(&head(lines), Err(Refusal::BadLength));
    }
    for lines in [
        "Content-Length: 5\r\nTransfer-Encoding: chunked",
        "Transfer-Encoding: chunked\r\nContent-Length: 5",
        "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked",
        "Transfer-Encoding: gzip, chunked",
        "Transfer-Encoding: identity",
        "Transfer-Encoding: xchunked",
    ] {
        check(&head(lines), Err(Refusal::BadTransferEncoding));
    }
    let old = "POST / HTTP/1.0\r\ntransfer-encoding: chunked\r\n\r\n";
    check(old, Err(Refusal::BadTransferEncoding));
    check(&head("Host: a\r\n Content-Length: 5"), Err(Refusal::Malformed));
    check(&head("Content-Length : 5"), Err(Refusal::Malformed));
    check(&head("Host: a\rContent-Length: 5"), Err(Refusal::Malformed));
}

#[test]
fn limits_hold_to_the_byte() {
    let (limits, accepted) = (Limits::default(), Ok(Some(Length::Bytes(0))));
    let line = |bytes: usize| format!("GET /{} HTTP/1.1\r\n\r\n", "x".repeat(bytes - 16));
    check(&line(limits.request_line_bytes), accepted);
    check(&line(limits.request_line_bytes + 1), Err(Refusal::LongRequestLine));
    let header = |bytes: usize| format!("GET / HTTP/1.1\r\na: {}\r\n\r\n", "x".repeat(bytes - 7));
    check(&header(limits.header_bytes), accepted);
    check(&header(limits.header_bytes + 1), Err(Refusal::LargeHeader));
    let lines = |count: u32| format!("GET / HTTP/1.1\r\n{}\r\n", "a: b\r\n".repeat(count as usize));
    check(&lines(limits.header_lines), accepted);
    check(&lines(limits.header_lines + 1), Err(Refusal::LargeHeader));
    check(&"\r\n".repeat(limits.request_line_bytes), Err(Refusal::LongRequestLine));
    check(header(limits.header_bytes + 5).trim_end(), Err(Refusal::LargeHeader));
}

#[test]
fn names_are_read_in_any_case_and_shown_in_lower_case() {
    let head = head("POST / HTTP/1.1\r\nX-Amz-Target: A\r\nX-Amz-Other: B\r\nc: C\r\n\r\n");
    assert_eq!(head.single(Field::Target), Some("A"));
    let expected: [(&str, &[u8]); 3] = [("x-amz-target", b"A"), ("x-amz-other", b"B"), ("c", b"C")];
    assert_eq!(head.headers(), expected);
}

#[test]
fn a_header_that_stands_twice_or_is_no_text_is_empty() {
    let head = head("POST / HTTP/1.1\r\nhost: a\r\ndate: ä\r\nHost: a\r\n\r\n");
    let found = [Field::Host, Field::Date, Field::Origin].map(|field| head.single(field));
    assert_eq!(found, [Some(""), Some(""), None]);
}

#[test]
fn a_connection_is_kept_as_its_version_and_its_client_say() {
    for (rest, expected) in [
        ("1.1\r\n", true),
        ("1.1\r\nConnection: TE, Close\r\n", false),
        ("1.1\r\ntransfer-encoding: chunked\r\n", false),
        ("1.0\r\n", false),
        ("1.0\r\nConnection: Keep-Alive\r\n", true),
    ] {
        assert_eq!(head(&format!("POST / HTTP/{rest}\r\n")).keeps_alive(), expected, "{rest}");
    }
}
