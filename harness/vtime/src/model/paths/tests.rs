//! Tests that parse the stub files the way programs do.

use super::contents::{FREE_BYTES, MEMORY_BYTES};
use super::*;

const VIEW: MachineView = MachineView {
    cpus: 4,
    start_date_ns: crate::command::DEFAULT_DATE_NS,
    monotonic_ns: 1_002_340_000_000,
};

fn content(path: &str) -> String {
    machine_stub(path.as_bytes(), VIEW).expect("a stub")
}

#[test]
fn meminfo_matches_sysinfo() {
    let text = content("/proc/meminfo");
    let bytes = |name: &str| {
        let line = text
            .lines()
            .find_map(|line| line.strip_prefix(name))
            .expect("a line");
        let kib = line.trim().strip_suffix(" kB").expect("a unit");
        kib.parse::<u64>().expect("a number") * 1024
    };
    assert_eq!(bytes("MemTotal:"), MEMORY_BYTES);
    assert_eq!(bytes("MemFree:"), FREE_BYTES);
    assert_eq!(bytes("MemAvailable:"), FREE_BYTES);
    assert!(text.starts_with("MemTotal:        8388608 kB\nMemFree:         4194304 kB\n"));
}

#[test]
fn reports_visible_cpu_count() {
    for name in ["online", "possible", "present"] {
        assert_eq!(content(&format!("/sys/devices/system/cpu/{name}")), "0-3\n");
    }

    let is_cpu_line = |line: &&str| line.starts_with("cpu") && !line.starts_with("cpu ");
    assert_eq!(content("/proc/stat").lines().filter(is_cpu_line).count(), 4);

    let cpuinfo = content("/proc/cpuinfo");
    let starts_entry = |line: &&str| line.starts_with("processor\t: ");
    assert_eq!(cpuinfo.lines().filter(starts_entry).count(), 4);

    let online = machine_stub(
        b"/sys/devices/system/cpu/online",
        MachineView { cpus: 1, ..VIEW },
    );
    assert_eq!(online.as_deref(), Some("0\n"));
    assert_eq!(
        content("/sys/devices/system/cpu/cpu2/cpufreq/scaling_cur_freq"),
        "2000000\n"
    );
}

#[test]
fn reports_idle_machine_and_virtual_uptime() {
    assert_eq!(content("/proc/uptime"), "1002.34 4008.00\n");
    assert_eq!(content("/proc/loadavg"), "0.00 0.00 0.00 1/100 10000\n");
    assert!(content("/proc/stat").contains("\nbtime 1704066200\n"));
    assert!(content("/proc/stat").starts_with("cpu  0 0 0 400000 0 0 0 0 0 0\ncpu0 0 0 0 100000 "));
    assert!(content("/proc/vmstat").contains("\npswpin 0\n"));
    for name in ["cpu", "memory", "io"] {
        assert!(content(&format!("/proc/pressure/{name}")).starts_with("some avg10=0.00 "));
    }
}

#[test]
fn process_files_contain_virtual_ids() {
    let view = ProcessView {
        id: 10_000,
        process: 10_000,
        parent: 1,
        group: 10_000,
        session: 10_000,
        name: "node",
        state: "R (running)",
        threads: 1,
        ignored_signals: 0,
        started_ns: 0,
        cpus: 4,
    };
    let content = |name| contents::process_stub(name, &view).expect("a stub");

    let stat = content("stat");
    assert!(stat.starts_with("10000 (node) R 1 10000 10000 0 -1 "));
    let fields: Vec<&str> = stat.trim_end().split(' ').collect();
    assert_eq!(fields.len(), 52);
    assert_eq!(fields[19], "1", "num_threads");
    assert_eq!(fields[21], "100000", "starttime");
    assert_eq!(fields[22], "102400000", "vsize");
    assert_eq!(fields[23], "5000", "rss");

    let status = content("status");
    assert!(status.contains("\nTgid:\t10000\nNgid:\t0\nPid:\t10000\nPPid:\t1\n"));
    assert!(status.contains("\nVmRSS:\t   20000 kB\n"));
    assert!(status.contains("\nCpus_allowed:\tf\nCpus_allowed_list:\t0-3\n"));

    assert_eq!(content("statm"), "25000 5000 500 100 0 5000 0\n");
    assert!(content("smaps").contains("\nPrivate_Dirty:     10000 kB\n"));
    assert_eq!(content("schedstat"), "0 0 1\n");
    assert!(content("sched").starts_with("node (10000, #threads: 1)\n"));
    assert!(content("io").starts_with("rchar: 0\nwchar: 0\n"));
}

#[test]
fn keeps_other_paths() {
    for path in [
        "/proc/self/exe",
        "/proc/sys/vm/swappiness",
        "/proc",
        "/proc/",
        "/sys/kernel/mm/transparent_hugepage/enabled",
        "/sys/fs/cgroup/cpu/cpu.cfs_quota_us",
        "/sys/devices/system/cpu/cpu0/topology/core_id",
        "/procedure/meminfo",
        "/etc/hosts",
        "",
    ] {
        assert_eq!(machine_stub(path.as_bytes(), VIEW), None, "{path}");
    }
    assert_eq!(machine_stub(b"/proc/\xff", VIEW), None);
}

#[test]
fn cgroup_usage_is_constant() {
    assert_eq!(content("/sys/fs/cgroup/memory.current"), "20480000\n");
    assert_eq!(
        content("/sys/fs/cgroup/memory/a/b/memory.usage_in_bytes"),
        "20480000\n"
    );
    assert!(content("/sys/fs/cgroup/a/cpu.stat").starts_with("usage_usec 0\n"));
    assert!(content("/sys/fs/cgroup/cpu,cpuacct/cpu.stat").starts_with("nr_periods 0\n"));
    assert_eq!(content("/sys/fs/cgroup/cpuacct/cpuacct.usage"), "0\n");
    assert_eq!(
        content("/sys/fs/cgroup/cpuacct/cpuacct.usage_percpu"),
        "0 0 0 0 \n"
    );
}
