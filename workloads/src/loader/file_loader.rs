//! Loads workload and scenario files, and parses each of them only once.

use std::cell::RefCell;
use std::sync::Arc;

use super::registry::{load_workload, workload_by_name};
use super::scenarios::{embed, embedded_workload, is_scenario_file, scenario_of, with_embedded};
use crate::syntax::toml_file::FileErrors;
use crate::workload::scenario::{self, Scenario};
use crate::workload::{Workload, WorkloadResolver};

/// A loader that remembers its results, for a suite or a campaign that names a file many times.
#[derive(Default)]
pub struct FileLoader {
    workloads: RefCell<Vec<Arc<Workload>>>,
    scenarios: RefCell<Vec<Arc<Scenario>>>,
}

impl FileLoader {
    /// Creates a loader that already knows `workload`.
    pub(super) fn with_workload(workload: Arc<Workload>) -> Self {
        Self {
            workloads: RefCell::new(vec![workload]),
            ..Self::default()
        }
    }

    /// Loads the workload whose file at `path` contains `text`.
    ///
    /// # Errors
    ///
    /// Returns all errors in the file, in line order.
    pub fn load_workload(&self, path: &str, text: &str) -> Result<Arc<Workload>, FileErrors> {
        for known in self.workloads.borrow().iter() {
            if known.options.workload == path && known.text == text {
                return Ok(Arc::clone(known));
            }
        }

        let workload = load_workload(path, text)?;
        self.workloads.borrow_mut().push(Arc::clone(&workload));
        Ok(workload)
    }

    /// Loads the self-contained scenario, or the workload, whose file at `path` contains `text`.
    ///
    /// # Errors
    ///
    /// Returns all errors in the file, in line order.
    pub fn load_scenario(&self, path: &str, text: &str) -> Result<Arc<Scenario>, FileErrors> {
        for known in self.scenarios.borrow().iter() {
            if known.options.workload == path && known.text.as_deref() == Some(text) {
                return Ok(Arc::clone(known));
            }
        }
        if !is_scenario_file(text) {
            return Ok(scenario_of(&self.load_workload(path, text)?));
        }

        let find = |name: &str| match embedded_workload(text) {
            Some(file) => Ok(self.load_workload(name, &file)?),
            None => Ok(Arc::clone(workload_by_name(name)?)),
        };
        let mut scenario = scenario::parse(text, &find)?;
        scenario.options.workload = path.to_owned();
        scenario.options.workload_text = Some(text.to_owned().into());

        let scenario = Arc::new(scenario);
        self.scenarios.borrow_mut().push(Arc::clone(&scenario));
        Ok(scenario)
    }

    /// Like [`Self::load_scenario`], for a file that may name a workload file, which `find` loads.
    ///
    /// # Errors
    ///
    /// Returns all errors in the file, in line order.
    pub fn load_scenario_with(
        &self,
        path: &str,
        text: &str,
        find: WorkloadResolver<'_>,
    ) -> Result<Arc<Scenario>, FileErrors> {
        if embedded_workload(text).is_some() {
            return self.load_scenario(path, text);
        }
        let workload = scenario::parse(text, find)?.workload;
        self.load_scenario(path, &with_embedded(text, embed(&workload)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{RunOptions, load_scenario, resolve_scenario};

    const SCENARIO: &str = "scenario = { name = 's', workload = 'echo' }";
    const WORKLOAD: &str = "workload.extends = 'echo'";

    #[test]
    fn loader_parses_a_file_once() {
        let loader = FileLoader::default();
        for text in [SCENARIO, WORKLOAD] {
            let first = loader.load_scenario("a.toml", text).unwrap();
            let second = loader.load_scenario("a.toml", text).unwrap();
            assert!(Arc::ptr_eq(&first.workload, &second.workload), "{text}");
        }
    }

    #[test]
    fn options_own_their_scenario() {
        for text in [SCENARIO, WORKLOAD] {
            let scenario = load_scenario("a.toml", text).unwrap();
            let options = scenario.run_options();
            let weak = Arc::downgrade(&scenario);
            drop(scenario);
            assert!(std::ptr::eq(
                resolve_scenario(&options).unwrap(),
                weak.as_ptr()
            ));

            drop(options);
            assert_eq!(weak.strong_count(), 0, "{text}");
        }
    }

    #[test]
    fn clones_of_deserialized_options_share_their_scenario() {
        let json = serde_json::json!({"workload": "a.toml", "workload_text": SCENARIO});
        let options: RunOptions = serde_json::from_value(json).unwrap();
        let copy = options.clone();
        assert!(std::ptr::eq(
            resolve_scenario(&options).unwrap(),
            resolve_scenario(&copy).unwrap()
        ));
    }
}
