//! The order of a campaign's runs. Controls are first. Then programs get equal time, so that a slow
//! one costs only its own; and a program's time goes to its cells by how likely they are to fail.

use std::collections::{BTreeMap, VecDeque};

use super::plan::Campaign;

/// The runs that are left, each a cell and a number.
#[derive(Debug)]
pub struct Schedule {
    /// The first is that of all controls.
    accounts: Vec<Account>,
    cells: Vec<Queue>,
}

#[derive(Debug, Clone, Default)]
struct Account {
    /// Those with runs left.
    cells: Vec<usize>,
    running: u32,
    spent_ms: u64,
}

#[derive(Debug, Default)]
struct Queue {
    account: usize,
    left: VecDeque<u32>,
    begun: u32,
    failed: u32,
}

impl Queue {
    /// The chance of a failure by Laplace's rule of succession, for each run that the cell has had.
    fn claim(&self) -> f64 {
        f64::from(self.failed + 1) / f64::from(self.begun + 2) / f64::from(self.begun + 1)
    }
}

impl Schedule {
    /// The runs that are due. A cell is suspect if it failed last time.
    pub fn new(
        campaign: &Campaign,
        is_due: impl Fn(usize, u32) -> bool,
        is_suspect: impl Fn(usize) -> bool,
    ) -> Self {
        let (mut numbers, mut cells) = (BTreeMap::from([(None, 0)]), Vec::new());
        let mut accounts = vec![Account::default()];
        for (at, cell) in campaign.cells.iter().enumerate() {
            let program = cell.control.is_none().then_some(&cell.program.name);
            let account = *numbers.entry(program).or_insert(accounts.len());
            accounts.resize(numbers.len(), Account::default());
            let left: VecDeque<u32> = (0..cell.planned)
                .filter(|number| is_due(at, *number))
                .collect();
            accounts[account].cells.extend(left.front().map(|_| at));
            cells.push(Queue {
                account,
                left,
                begun: 0,
                failed: is_suspect(at).into(),
            });
        }
        Self { accounts, cells }
    }

    /// Number of runs that have not begun.
    #[must_use]
    pub fn left(&self) -> usize {
        self.cells.iter().map(|cell| cell.left.len()).sum()
    }

    /// The next run; when time is over, only one of a control. Takes time in proportion to the
    /// number of programs, and to the cells of one.
    pub fn begin(&mut self, is_time_over: bool) -> Option<(usize, u32)> {
        let open = self
            .accounts
            .iter_mut()
            .enumerate()
            .filter(|(at, one)| !one.cells.is_empty() && (*at == 0 || !is_time_over));
        let (_, account) = open.min_by_key(|(at, one)| (*at > 0, one.running, one.spent_ms))?;
        let cells = account.cells.iter().copied();
        let at = cells.min_by(|a, b| self.cells[*b].claim().total_cmp(&self.cells[*a].claim()))?;
        let cell = &mut self.cells[at];
        let number = cell.left.pop_front()?;
        account
            .cells
            .retain(|other| *other != at || !cell.left.is_empty());
        account.running += 1;
        cell.begun += 1;
        Some((at, number))
    }

    /// A run of a cell has ended.
    pub fn end(&mut self, cell: usize, has_failed: bool, wall_ms: u64) {
        let cell = &mut self.cells[cell];
        cell.failed += u32::from(has_failed);
        self.accounts[cell.account].running -= 1;
        self.accounts[cell.account].spent_ms += wall_ms;
    }
}
