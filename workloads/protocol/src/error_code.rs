//! Names for the [error codes](crate::ERROR_CODES) that checks and clients treat specially.

/// The code of `not-supported`.
pub const NOT_SUPPORTED: i64 = 10;

/// The code of `key-does-not-exist`.
pub const KEY_DOES_NOT_EXIST: i64 = 20;

/// The code of `key-already-exists`.
pub const KEY_ALREADY_EXISTS: i64 = 21;

/// The code of `precondition-failed`.
pub const PRECONDITION_FAILED: i64 = 22;

/// The code of `txn-conflict`.
pub const TXN_CONFLICT: i64 = 30;
