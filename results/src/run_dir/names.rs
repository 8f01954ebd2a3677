//! The names of the entries in the results that consist of many runs.

/// The name of the file that holds a suite's grade.
pub const GRADE_FILE: &str = "grade.json";
/// The name of the HTML report of a grade that includes its hidden items.
pub const STAFF_REPORT_FILE: &str = "staff.html";
/// The name of the archive with the files of a submission in a class.
pub const PROGRAMS_ARCHIVE: &str = "programs.tar.gz";

/// The name of the file that holds the grades of all submissions from `grade --all`.
pub const CLASS_FILE: &str = "class.json";
/// The name of the subdirectory of a class result that contains one directory per submission.
pub const SUBMISSIONS_DIR: &str = "submissions";
/// The name of the subdirectory of a class result with a copy of each submitted file or folder.
pub const UPLOADS_DIR: &str = "uploads";
/// The end of the name of such a copy.
pub const UPLOAD_SUFFIX: &str = ".upload.tar.gz";
/// The directory in the results into which those copies, or an archive of the class, are unpacked.
pub const EXPORT_DIR: &str = ".export";

/// The name of the file that holds the campaign's manifest.
pub const MANIFEST_FILE: &str = "manifest.json";
/// The name of the JSON Lines file with one record per completed run.
pub const RECORDS_FILE: &str = "results.jsonl";
/// The name of the file that holds the campaign's `CampaignDocument`.
pub const CAMPAIGN_FILE: &str = "campaign.json";
/// The name of the file that holds the comparison with the previous campaign.
pub(crate) const CHANGES_FILE: &str = "changes.json";

/// The name of the file from which a later command learns whether a result is still valid.
pub(crate) const INPUTS_FILE: &str = "inputs.json";
/// The directory that holds a grade until its replacement is complete.
pub(crate) const REPLACED_DIR: &str = ".replaced";
/// The name of [`REPLACED_DIR`] while it is filled or emptied.
pub(crate) const REPLACED_DRAFT_DIR: &str = ".replaced~";
/// The directory with the replaced results that stay available.
pub(crate) const PREVIOUS_DIR: &str = ".previous";
