//! Pictures. They are in the database, so that backups and the standby have them, and are named by their content, so they never change.

use kit::keys::hex;
use kit::store::{Connection, Stop, StoreError, params};
use ring::digest::{SHA256, digest};
use stockmesh_desk_core::items::picture_type;
use stockmesh_office_proto::v1::GetPictureResponse;
use stockmesh_types::{Reason, Reject};

/// Size of the largest picture. It fits into one gRPC message.
pub const MAX_PICTURE_BYTES: usize = 3 << 20;

/// Stores a picture, and returns its id.
pub fn add_picture(connection: &Connection, content: &[u8]) -> Result<String, Stop> {
    let refuse = |message: &str| Reject::new(Reason::InvalidValue, message).field("content");
    if content.len() > MAX_PICTURE_BYTES {
        return Err(refuse("a picture has at most 3 MiB").into());
    }
    let media_type = picture_type(content).ok_or_else(|| refuse("a picture is a JPEG, PNG, WebP or GIF file"))?;
    super::thumbnails::check_picture(content).map_err(|why| refuse(&why))?;
    let picture_id = hex(digest(&SHA256, content).as_ref());
    let sql = "INSERT INTO item_picture (picture_id, media_type, content) VALUES (?1, ?2, ?3) ON CONFLICT DO NOTHING";
    connection.execute(sql, params![picture_id, media_type, content])?;
    Ok(picture_id)
}

/// A picture with its media type.
pub fn picture(connection: &Connection, picture_id: &str) -> Result<Option<GetPictureResponse>, StoreError> {
    let sql = "SELECT media_type, content FROM item_picture WHERE picture_id = ?1";
    connection.optional_with(sql, params![picture_id], |row| {
        Ok(GetPictureResponse { media_type: row.get("media_type")?, content: row.get("content")? })
    })
}
