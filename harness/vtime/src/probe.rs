//! Probes the host's tracing capabilities by starting a trivial program.

use std::ffi::CString;
use std::sync::OnceLock;

use crate::abilities::Abilities;
use crate::command::{Command, Error, Settings};
use crate::raw::descriptors;
use crate::world::World;

/// Probes the host's tracing capabilities. The result is cached for the life of the process.
///
/// # Errors
/// [`Error::Unavailable`] when programs cannot be traced at all.
pub fn probe() -> Result<Abilities, Error> {
    static FOUND: OnceLock<Result<Abilities, Error>> = OnceLock::new();
    FOUND.get_or_init(|| try_program("/bin/true")).clone()
}

pub(crate) fn try_program(path: &str) -> Result<Abilities, Error> {
    let mut world = World::untried(Settings::default(), 1)?;
    let program = CString::new(path).unwrap_or_default();
    let command = Command {
        args: vec![program.clone()],
        program,
        env: Vec::new(),
        directory: "/".into(),
        stderr: None,
        sandbox: None,
    };
    world.start(0, &command)?;
    let handle = world
        .processes
        .values()
        .find_map(|process| process.handle.as_ref());
    Ok(Abilities {
        looks_from_outside: handle.is_some_and(|h| descriptors::borrow(h, 0).is_ok()),
        ..world.abilities
    })
}

impl World {
    /// Creates a world for `nodes` nodes, without starting any of them.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if the host does not support virtual time.
    pub fn new(settings: Settings, nodes: usize) -> Result<Self, Error> {
        let abilities = probe()?;
        let inside = settings.looks_from_inside;
        let mut world = Self::untried(settings, nodes)?;
        world.abilities = abilities;
        world.abilities.looks_from_outside &= !inside;
        Ok(world)
    }
}
