//! The module's exports and its one import.
//!
//! The host calls `reserve`, writes a request at the address returned, and calls `run`. A request
//! is a sequence of fields: the operation's name, the scope, the time in milliseconds, and the
//! arguments. `run` returns the address of the response's 32-bit length. A status byte follows,
//! and then the result's fields if it is zero, or else an error message.

use std::cell::RefCell;

use crate::client::Client;
use crate::fields::{Reader, Writer};

thread_local! {
    static CLIENT: RefCell<Client> = RefCell::default();
    /// Holds the request, and then the response.
    static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

#[unsafe(no_mangle)]
extern "C" fn reserve(size: usize) -> *mut u8 {
    BUFFER.with_borrow_mut(|buffer| {
        *buffer = vec![0; size];
        buffer.as_mut_ptr()
    })
}

#[unsafe(no_mangle)]
extern "C" fn run() -> *const u8 {
    const HEADER: usize = 5;
    BUFFER.with_borrow_mut(|buffer| {
        let mut response = Writer(vec![0; HEADER]);
        let result = CLIENT.with_borrow_mut(|client| client.run(Reader(buffer), &mut response));
        *buffer = response.0;
        if let Err(error) = result {
            buffer.truncate(HEADER);
            buffer[HEADER - 1] = error.status as u8;
            buffer.extend(error.message.bytes());
        }
        let size = buffer.len() as u32 - 4;
        buffer[..4].copy_from_slice(&size.to_le_bytes());
        buffer.as_ptr()
    })
}

#[link(wasm_import_module = "host")]
unsafe extern "C" {
    /// Fills the buffer with cryptographically secure random bytes, or traps.
    fn random(buffer: *mut u8, size: usize);
}

/// The backend of getrandom 0.4, which scripts/mls.sh selects.
#[unsafe(no_mangle)]
unsafe extern "Rust" fn __getrandom_v03_custom(buffer: *mut u8, size: usize) -> Result<(), getrandom::Error> {
    // SAFETY: getrandom passes a writable buffer of this size.
    unsafe { random(buffer, size) };
    Ok(())
}

/// The backend of getrandom 0.2.
fn fill(buffer: &mut [u8]) -> Result<(), getrandom02::Error> {
    // SAFETY: the host writes only within the slice.
    unsafe { random(buffer.as_mut_ptr(), buffer.len()) };
    Ok(())
}

getrandom02::register_custom_getrandom!(fill);
