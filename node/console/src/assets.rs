//! The files of the pages. They have no data, so they need no token.

use axum::http::header::CONTENT_TYPE;
use axum::http::{StatusCode, Uri};
use axum::response::IntoResponse;

const ASSETS: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/assets.rs"));

pub(crate) async fn serve(uri: Uri) -> Result<impl IntoResponse, StatusCode> {
    let path = if uri.path() == "/" { "/index.html" } else { uri.path() };
    let found = ASSETS.iter().find(|(name, _)| name.strip_prefix("web") == Some(path));
    let kind = match path.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        Some(_) | None => "text/javascript; charset=utf-8",
    };
    Ok(([(CONTENT_TYPE, kind)], found.ok_or(StatusCode::NOT_FOUND)?.1))
}
