//! Parsers for untrusted MLS messages, with limits that keep memory bounded.

use openmls::messages::group_info::VerifiableGroupInfo;
use openmls::prelude::tls_codec::{Deserialize, VLBytes};
use openmls::prelude::*;

use crate::error::{Result, Status::Invalid};

pub const MAX_LEAVES: usize = 4096;
pub const MAX_PLAINTEXT: usize = 1 << 20;
const MAX_MESSAGE: usize = 2 << 20;
const MAX_WELCOME: usize = 256 << 10;
const MAX_GROUP_INFO: usize = 16 << 10;
const MAX_PACKAGE: usize = 1 << 10;
const MAX_TREE: usize = 8 << 20;

fn body(bytes: &[u8], what: &str, limit: usize) -> Result<MlsMessageBodyIn> {
    if bytes.len() > limit {
        return Err(Invalid.error(format!("the {what} has {} bytes; the limit is {limit}", bytes.len())));
    }
    let message = MlsMessageIn::tls_deserialize_exact(bytes);
    Ok(message.map_err(|error| Invalid.error(format!("malformed {what}: {error}")))?.extract())
}

/// Parses an application message.
pub fn ciphertext(bytes: &[u8]) -> Result<ProtocolMessage> {
    let MlsMessageBodyIn::PrivateMessage(message) = body(bytes, "ciphertext", MAX_MESSAGE)? else {
        return Err(Invalid.error("not a private message"));
    };
    let message = ProtocolMessage::from(message);
    Invalid.unless(message.content_type() == ContentType::Application, "not an application message")?;
    Ok(message)
}

pub fn commit(bytes: &[u8]) -> Result<ProtocolMessage> {
    match body(bytes, "commit", MAX_MESSAGE)? {
        MlsMessageBodyIn::PublicMessage(message) if message.content_type() == ContentType::Commit => Ok(message.into()),
        _ => Err(Invalid.error("not a public commit")),
    }
}

pub fn welcome(bytes: &[u8]) -> Result<Welcome> {
    match body(bytes, "welcome", MAX_WELCOME)? {
        MlsMessageBodyIn::Welcome(welcome) => Ok(welcome),
        _ => Err(Invalid.error("not a welcome")),
    }
}

pub fn group_info(bytes: &[u8]) -> Result<VerifiableGroupInfo> {
    match body(bytes, "GroupInfo", MAX_GROUP_INFO)? {
        MlsMessageBodyIn::GroupInfo(info) => Ok(info),
        _ => Err(Invalid.error("not a GroupInfo")),
    }
}

pub fn key_package(bytes: &[u8]) -> Result<KeyPackageIn> {
    match body(bytes, "key package", MAX_PACKAGE)? {
        MlsMessageBodyIn::KeyPackage(package) => Ok(package),
        _ => Err(Invalid.error("not a key package")),
    }
}

pub fn tree(bytes: &[u8]) -> Result<RatchetTreeIn> {
    Invalid.unless(bytes.len() <= MAX_TREE, "the ratchet tree is larger than 8 MiB")?;
    limit_nodes(VLBytes::tls_deserialize_exact(bytes)?.as_slice(), |tree| tree.nodes().next().cloned())?;
    Ok(RatchetTreeIn::tls_deserialize_exact(bytes)?)
}

/// Counts nodes without keeping them: a blank node is one byte, but takes hundreds in memory.
/// The function argument only supplies the type of a node, which OpenMLS does not export.
fn limit_nodes<Node: Deserialize>(mut nodes: &[u8], _: fn(&RatchetTreeIn) -> Node) -> Result<()> {
    for _ in 0..2 * MAX_LEAVES {
        if nodes.is_empty() {
            return Ok(());
        }
        Node::tls_deserialize(&mut nodes)?;
    }
    Err(Invalid.error("the ratchet tree has more than 4,096 leaves"))
}
