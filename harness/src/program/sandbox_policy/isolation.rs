//! The one rule for running a program: derives its user and its sandbox from the trust in it.
//!
//! A submission needs namespaces, or a user of its own and Landlock. Anything less needs the
//! teacher's consent.

use std::sync::Arc;
use std::{fmt, fs, io};

use results::Exit;
use sandbox::Layers;

use super::host_user::HostUser;
use super::{SandboxMode, Trust};
use crate::program::Settings;

/// The kernel settings that can deny namespaces, with the values that do so and that allow them.
const NAMESPACE_SETTINGS: [(&str, &str, &str); 3] = [
    ("kernel.apparmor_restrict_unprivileged_userns", "1", "0"),
    ("kernel.unprivileged_userns_clone", "0", "1"),
    ("user.max_user_namespaces", "0", "15000"),
];

/// The way in which a host separates a submission from the teacher and from its classmates. See the
/// table in `SECURITY.md`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Isolation {
    Namespaces,
    /// A user of its own, who can open only the files of its view.
    OwnUserWithLandlock,
    /// A user of its own, to whom the modes of files apply.
    OwnUser,
    /// The user who runs Splitbrain.
    SameUser,
}

impl Isolation {
    /// Returns the strongest isolation that `layers` allow.
    pub(crate) fn of(layers: Layers) -> Self {
        if layers.namespaces {
            Self::Namespaces
        } else if !layers.can_change_user {
            Self::SameUser
        } else if layers.isolates_files() {
            Self::OwnUserWithLandlock
        } else {
            Self::OwnUser
        }
    }

    /// Returns the step that lets this machine isolate submissions, if it cannot do so now.
    pub(crate) fn remedy(self) -> Option<String> {
        match self {
            Self::Namespaces | Self::OwnUserWithLandlock => None,
            Self::OwnUser => Some(
                "Grade on Linux 6.2 or later with Landlock enabled, or where namespaces are \
                 allowed."
                    .to_owned(),
            ),
            Self::SameUser => Some(same_user_remedy()),
        }
    }
}

impl fmt::Display for Isolation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Namespaces => "Namespaces",
            Self::OwnUserWithLandlock => "Own user, with Landlock",
            Self::OwnUser => "Own user, without Landlock",
            Self::SameUser => "Your user",
        })
    }
}

/// The reason why a submission is not run.
#[derive(Debug, thiserror::Error)]
pub enum IsolationError {
    #[error(
        "the sandbox on this machine cannot keep a submission from {risk}.\n{remedy}\n\
         To accept the risk instead, pass --sandbox partial, or set SPLITBRAIN_SANDBOX=partial."
    )]
    Refused { risk: String, remedy: String },
    #[error("cannot give a submission a user of its own: {0}")]
    Io(#[from] io::Error),
}

impl IsolationError {
    pub(crate) fn exit_code(&self) -> Exit {
        match self {
            Self::Refused { .. } => Exit::Config,
            Self::Io(_) => Exit::Io,
        }
    }

    fn without_isolation(remedy: String) -> Self {
        let risk = "your files, or from those of its classmates".to_owned();
        Self::Refused { risk, remedy }
    }
}

impl Settings {
    /// Returns the settings for every step that a program with this trust can influence: unpacking,
    /// downloads, builds, controls and runs. No other code changes the trust or the user.
    ///
    /// # Errors
    ///
    /// Fails if a submission would not be isolated, and the user has not agreed to that.
    pub(crate) fn with_trust(&self, trust: Trust) -> Result<Self, IsolationError> {
        let mut settings = self.clone();
        settings.trust = trust;
        settings.host_user = None;
        settings.base_view = Arc::default();
        if trust != Trust::Submission {
            return Ok(settings);
        }

        let isolation = Isolation::of(self.layers.unwrap_or_default());
        if let Some(remedy) = isolation.remedy() {
            accept_with_consent(IsolationError::without_isolation(remedy), self)?;
        }
        if matches!(
            isolation,
            Isolation::OwnUser | Isolation::OwnUserWithLandlock
        ) {
            match acquire_user() {
                Ok(user) => settings.host_user = Some(user),
                Err(error) => accept_with_consent(error, self)?,
            }
        }
        Ok(settings)
    }
}

/// Returns whether the user has accepted that submissions are not isolated.
pub(crate) fn has_consent(settings: &Settings) -> bool {
    matches!(
        settings.flags.sandbox,
        SandboxMode::Partial | SandboxMode::Off
    )
}

/// Refuses to give a submission the network of the host, unless the user has accepted that. There,
/// it can reach the teacher's servers, and leave ports occupied that its classmates need.
pub(crate) fn refuse_host_network(settings: &Settings) -> Result<(), IsolationError> {
    if settings.trust != Trust::Submission {
        return Ok(());
    }

    let refusal = IsolationError::Refused {
        risk: "using this machine's network, which scenarios and test commands need in real time"
            .to_owned(),
        remedy: "Use virtual time, where the network is simulated.".to_owned(),
    };
    accept_with_consent(refusal, settings)
}

/// Passes `error` on, unless it is a refusal whose risk the user has accepted.
fn accept_with_consent(error: IsolationError, settings: &Settings) -> Result<(), IsolationError> {
    match error {
        IsolationError::Refused { .. } if has_consent(settings) => Ok(()),
        _ => Err(error),
    }
}

/// Returns whether the programs run only because of the user's consent.
pub(super) fn needs_consent(settings: &Settings) -> bool {
    let is_isolated = match Isolation::of(settings.layers.unwrap_or_default()) {
        Isolation::Namespaces => true,
        Isolation::OwnUserWithLandlock => settings.host_user.is_some(),
        Isolation::OwnUser | Isolation::SameUser => false,
    };
    settings.trust == Trust::Submission && !is_isolated
}

fn acquire_user() -> Result<HostUser, IsolationError> {
    HostUser::acquire().map_err(|error| match error.kind() {
        io::ErrorKind::ReadOnlyFilesystem | io::ErrorKind::PermissionDenied => {
            let dir = super::host_user::TOP_DIR;
            IsolationError::without_isolation(format!(
                "Make {dir} writable, for example with `docker run -v {dir}`."
            ))
        }
        _ => error.into(),
    })
}

fn same_user_remedy() -> String {
    if !sandbox::IS_SUPPORTED {
        return "Grade as root in a Linux container.".to_owned();
    }
    if nix::unistd::geteuid().is_root() {
        return "Give root the capabilities CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETPCAP and \
                SETUID, as Docker does by default. Each submission then gets a user of its own."
            .to_owned();
    }

    for (name, denying, allowing) in NAMESPACE_SETTINGS {
        let value = fs::read_to_string(format!("/proc/sys/{}", name.replace('.', "/")));
        if value.is_ok_and(|value| value.trim() == denying) {
            return format!("Allow namespaces with `sudo sysctl {name}={allowing}`.");
        }
    }
    "Run Splitbrain as root, with `sudo` or `docker run -u root`. Each submission then gets a \
     user of its own."
        .to_owned()
}
