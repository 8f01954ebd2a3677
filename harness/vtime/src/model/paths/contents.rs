//! Contents of the stub files, which describe an idle machine with 8 GiB of memory, half free.
//!
//! Programs parse these files, so the formats match the kernel's. See proc(5).

use std::fmt::Write;

use super::{MachineView, ProcessView};
use crate::arch::cpuinfo;
use crate::model::clock::MONOTONIC_START_NS;

/// The user and group ID of every process and file. `nobody` has it on nearly every system.
pub(crate) const USER_ID: u32 = 65_534;
/// The kernel's release, as also reported by `uname`.
pub(crate) const KERNEL_RELEASE: &str = "5.15.0";
/// Total memory, as also reported by `sysinfo`.
pub(crate) const MEMORY_BYTES: u64 = 8 << 30;
/// Free memory, as also reported by `sysinfo`.
pub(crate) const FREE_BYTES: u64 = 4 << 30;

const SECOND_NS: u64 = 1_000_000_000;
const KIB: u64 = 1024;
const PAGE_BYTES: u64 = 4096;

/// The resident and virtual memory sizes reported for every process.
const RESIDENT_BYTES: u64 = 20_000 * KIB;
const VIRTUAL_BYTES: u64 = 100_000 * KIB;

/// The CPU frequency, in kHz.
const CPU_FREQUENCY_KHZ: u64 = 2_000_000;

/// Pressure stall information (PSI) that reports no stalls.
pub(super) const PRESSURE: &str = "some avg10=0.00 avg60=0.00 avg300=0.00 total=0\n\
                                   full avg10=0.00 avg60=0.00 avg300=0.00 total=0\n";

/// Returns the stub for a file directly under `/proc`, if there is one.
pub(super) fn proc_stub(name: &str, view: MachineView) -> Option<String> {
    match name {
        "meminfo" => Some(meminfo()),
        "stat" => Some(proc_stat(view)),
        "uptime" => {
            let seconds = view.monotonic_ns / SECOND_NS;
            let hundredths = view.monotonic_ns % SECOND_NS / 10_000_000;
            let idle = seconds * u64::from(view.cpus.max(1));
            Some(format!("{seconds}.{hundredths:02} {idle}.00\n"))
        }
        "loadavg" => Some("0.00 0.00 0.00 1/100 10000\n".to_owned()),
        "cpuinfo" => {
            let cpus = view.cpus.max(1);
            let mhz = CPU_FREQUENCY_KHZ / 1000;
            Some((0..cpus).map(|cpu| cpuinfo(cpu, cpus, mhz)).collect())
        }
        "version" => Some(format!("Linux version {KERNEL_RELEASE} #1 SMP\n")),
        "diskstats" | "partitions" | "swaps" => Some(String::new()),
        "vmstat" => Some(vmstat()),
        _ => None,
    }
}

/// Returns the stub for a file under `/proc/sys`, if there is one.
pub(super) fn sysctl_stub(parts: &[&str]) -> Option<String> {
    let text = match parts {
        ["kernel", "random", "entropy_avail"] => "256\n",
        ["kernel", "pid_max"] => "4194304\n",
        ["kernel", "osrelease"] => return Some(format!("{KERNEL_RELEASE}\n")),
        ["net", "core", "somaxconn"] => "4096\n",
        ["vm", "overcommit_memory"] => "1\n",
        ["fs", "file-nr"] => "1000\t0\t1000000\n",
        _ => return None,
    };
    Some(text.to_owned())
}

fn meminfo() -> String {
    let total = MEMORY_BYTES / KIB;
    let free = FREE_BYTES / KIB;
    let lines = [
        ("MemTotal", total),
        ("MemFree", free),
        ("MemAvailable", free),
        ("Buffers", 0),
        ("Cached", 0),
        ("SwapCached", 0),
        ("Active", total - free),
        ("Inactive", 0),
        ("Active(anon)", total - free),
        ("Inactive(anon)", 0),
        ("Active(file)", 0),
        ("Inactive(file)", 0),
        ("Unevictable", 0),
        ("Mlocked", 0),
        ("SwapTotal", 0),
        ("SwapFree", 0),
        ("Dirty", 0),
        ("Writeback", 0),
        ("AnonPages", total - free),
        ("Mapped", 0),
        ("Shmem", 0),
        ("KReclaimable", 0),
        ("Slab", 0),
        ("SReclaimable", 0),
        ("SUnreclaim", 0),
        ("KernelStack", 0),
        ("PageTables", 0),
        ("CommitLimit", total / 2),
        ("Committed_AS", total - free),
        ("VmallocTotal", (1 << 35) - 1),
        ("VmallocUsed", 0),
        ("VmallocChunk", 0),
    ];

    let mut text = format_sizes(&lines);
    text.push_str(
        "HugePages_Total:       0\nHugePages_Free:        0\nHugePages_Rsvd:        0\n\
         HugePages_Surp:        0\nHugepagesize:       2048 kB\nHugetlb:               0 kB\n",
    );
    text
}

/// Formats named sizes in KiB, one per line.
fn format_sizes(sizes: &[(&str, u64)]) -> String {
    let mut text = String::new();
    for (name, kib) in sizes {
        let label = format!("{name}:");
        let _infallible = writeln!(text, "{label:<16}{kib:>8} kB");
    }
    text
}

/// Generates `/proc/stat`. Every CPU was idle from boot until the start of the simulation.
fn proc_stat(view: MachineView) -> String {
    let cpus = view.cpus.max(1);
    let idle = MONOTONIC_START_NS / SECOND_NS * 100;
    let all = idle * u64::from(cpus);
    let mut text = format!("cpu  0 0 0 {all} 0 0 0 0 0 0\n");
    for cpu in 0..cpus {
        let _infallible = writeln!(text, "cpu{cpu} 0 0 0 {idle} 0 0 0 0 0 0");
    }

    let booted = (view.start_date_ns - MONOTONIC_START_NS) / SECOND_NS;
    let _infallible = write!(
        text,
        "intr 0\nctxt 0\nbtime {booted}\nprocesses 100\nprocs_running 1\nprocs_blocked 0\n\
         softirq 0 0 0 0 0 0 0 0 0 0 0\n"
    );
    text
}

fn vmstat() -> String {
    let free = FREE_BYTES / PAGE_BYTES;
    format!(
        "nr_free_pages {free}\nnr_inactive_anon 0\nnr_active_anon {}\nnr_inactive_file 0\n\
         nr_active_file 0\nnr_dirty 0\nnr_writeback 0\npgpgin 0\npgpgout 0\npswpin 0\npswpout 0\n\
         pgfault 0\npgmajfault 0\noom_kill 0\n",
        (MEMORY_BYTES - FREE_BYTES) / PAGE_BYTES
    )
}

/// Returns the stub for a file under `/sys/devices/system/cpu`, if there is one.
pub(super) fn cpu_stub(parts: &[&str], cpus: u32) -> Option<String> {
    match parts {
        ["online" | "possible" | "present"] if cpus <= 1 => Some("0\n".to_owned()),
        ["online" | "possible" | "present"] => Some(format!("0-{}\n", cpus - 1)),
        [_, "cpufreq", name] if name.ends_with("_freq") => Some(format!("{CPU_FREQUENCY_KHZ}\n")),
        _ => None,
    }
}

/// Returns the stub for `/sys/fs/cgroup/<groups>/<name>` if that file reports usage or a limit.
pub(super) fn cgroup_stub(groups: &[&str], name: &str, view: MachineView) -> Option<String> {
    let is_cgroup_v1 = groups.first().is_some_and(|group| group.starts_with("cpu"));
    let text = match name {
        "memory.current"
        | "memory.usage_in_bytes"
        | "memory.peak"
        | "memory.max_usage_in_bytes" => format!("{RESIDENT_BYTES}\n"),
        "memory.swap.current" => "0\n".to_owned(),
        "memory.stat" => format!("anon {RESIDENT_BYTES}\nfile 0\nkernel 0\nshmem 0\n"),
        "cpu.stat" if is_cgroup_v1 => "nr_periods 0\nnr_throttled 0\nthrottled_time 0\n".into(),
        "cpu.stat" => "usage_usec 0\nuser_usec 0\nsystem_usec 0\nnr_periods 0\nnr_throttled 0\n\
                       throttled_usec 0\nnr_bursts 0\nburst_usec 0\n"
            .into(),
        "cpuacct.usage" | "cpuacct.usage_user" | "cpuacct.usage_sys" => "0\n".to_owned(),
        "cpuacct.usage_percpu" => "0 ".repeat(view.cpus.max(1) as usize) + "\n",
        "cpuacct.stat" => "user 0\nsystem 0\n".to_owned(),
        "memory.max" | "memory.high" => "max\n".to_owned(),
        "cpu.max" => "max 100000\n".to_owned(),
        "pids.current" => "1\n".to_owned(),
        "cpu.pressure" | "memory.pressure" | "io.pressure" => PRESSURE.to_owned(),
        _ => return None,
    };
    Some(text)
}

/// Returns the stub for the file `name` in the `/proc` directory of a process or thread.
pub(crate) fn process_stub(name: &str, view: &ProcessView<'_>) -> Option<String> {
    let resident = RESIDENT_BYTES / PAGE_BYTES;
    let size = VIRTUAL_BYTES / PAGE_BYTES;
    let text = match name {
        "stat" => process_stat(view),
        "status" => process_status(view),
        "statm" => format!("{size} {resident} 500 100 0 {resident} 0\n"),
        // The JVM reads this file. The time that it takes to do so must not depend on the host or
        // the sandbox.
        "mountinfo" => "1 1 0:1 / / rw - rootfs rootfs rw\n".to_owned(),
        "mounts" => "rootfs / rootfs rw 0 0\n".to_owned(),
        "cgroup" => "0::/\n".to_owned(),
        "smaps" | "smaps_rollup" => process_smaps(),
        "schedstat" => "0 0 1\n".to_owned(),
        "sched" => format!(
            "{} ({}, #threads: {})\n{}\n\
             se.exec_start                                :             0.000000\n\
             se.vruntime                                  :             0.000000\n\
             se.sum_exec_runtime                          :             0.000000\n\
             nr_switches                                  :                    0\n\
             nr_voluntary_switches                        :                    0\n\
             nr_involuntary_switches                      :                    0\n",
            view.name,
            view.id,
            view.threads,
            "-".repeat(67)
        ),
        "io" => "rchar: 0\nwchar: 0\nsyscr: 0\nsyscw: 0\nread_bytes: 0\nwrite_bytes: 0\n\
                 cancelled_write_bytes: 0\n"
            .to_owned(),
        _ => return None,
    };
    Some(text)
}

/// Generates `/proc/PID/smaps`, with one mapping that covers the address space. The real counts
/// depend on the host's page cache, and Redis reports them in `INFO`. On AArch64, Redis refuses to
/// start unless a page that it shares with a child counts as `Shared_Dirty`.
fn process_smaps() -> String {
    let resident = RESIDENT_BYTES / KIB;
    let lines = [
        ("Size", VIRTUAL_BYTES / KIB),
        ("Rss", resident),
        ("Pss", resident),
        ("Shared_Clean", 0),
        ("Shared_Dirty", resident / 2),
        ("Private_Clean", 0),
        ("Private_Dirty", resident / 2),
        ("Anonymous", resident),
        ("AnonHugePages", 0),
        ("Swap", 0),
    ];
    "00000000-1000000000000 rw-p 00000000 00:00 0\n".to_owned() + &format_sizes(&lines)
}

/// Generates the 52 fields of `/proc/PID/stat`. Addresses are 0, as for an unprivileged reader.
fn process_stat(view: &ProcessView<'_>) -> String {
    let ProcessView {
        id,
        name,
        state,
        parent,
        group,
        session,
        threads,
        ..
    } = view;
    let started = (MONOTONIC_START_NS + view.started_ns) / (SECOND_NS / 100);
    let resident = RESIDENT_BYTES / PAGE_BYTES;
    format!(
        "{id} ({name}) {state:.1} {parent} {group} {session} 0 -1 4194304 0 0 0 0 0 0 0 0 20 0 \
         {threads} 0 \
         {started} {VIRTUAL_BYTES} {resident} 18446744073709551615 0 0 0 0 0 0 0 0 0 0 0 0 17 0 0 \
         0 0 0 0 0 0 0 0 0 0 0 0\n"
    )
}

fn process_status(view: &ProcessView<'_>) -> String {
    let ProcessView {
        id,
        process,
        name,
        state,
        parent,
        threads,
        ignored_signals: ignored,
        ..
    } = view;
    let size = VIRTUAL_BYTES / KIB;
    let resident = RESIDENT_BYTES / KIB;

    let cpus = view.cpus.clamp(1, 64);
    let mask = u64::MAX >> (64 - cpus);
    let list = if cpus == 1 {
        "0".to_owned()
    } else {
        format!("0-{}", cpus - 1)
    };

    let none = "0".repeat(16);
    let ids = format!("\t{USER_ID}").repeat(4);
    format!(
        "Name:\t{name}\nUmask:\t0022\nState:\t{state}\nTgid:\t{process}\nNgid:\t0\nPid:\t{id}\n\
         PPid:\t{parent}\nTracerPid:\t0\nUid:{ids}\nGid:{ids}\nFDSize:\t64\n\
         Groups:\t \nVmPeak:\t{size:>8} kB\nVmSize:\t{size:>8} kB\nVmLck:\t       0 kB\n\
         VmPin:\t       0 kB\nVmHWM:\t{resident:>8} kB\nVmRSS:\t{resident:>8} kB\n\
         RssAnon:\t{resident:>8} kB\nRssFile:\t       0 kB\nRssShmem:\t       0 kB\n\
         VmData:\t{resident:>8} kB\nVmStk:\t     132 kB\nVmExe:\t    2000 kB\nVmLib:\t    2000 kB\n\
         VmPTE:\t     100 kB\nVmSwap:\t       0 kB\nThreads:\t{threads}\nSigQ:\t0/30000\n\
         SigPnd:\t{none}\nShdPnd:\t{none}\nSigBlk:\t{none}\n\
         SigIgn:\t{ignored:016x}\nSigCgt:\t{none}\n\
         NoNewPrivs:\t1\nSeccomp:\t0\nCpus_allowed:\t{mask:x}\nCpus_allowed_list:\t{list}\n\
         Mems_allowed:\t1\nMems_allowed_list:\t0\nvoluntary_ctxt_switches:\t0\n\
         nonvoluntary_ctxt_switches:\t0\n"
    )
}

/// Removes the device and inode numbers, and the padding after them, from `/proc/PID/maps`.
pub(crate) fn anonymize_maps(maps: &str) -> String {
    let mut text = String::new();
    for line in maps.lines() {
        let fields: Vec<&str> = line.splitn(6, ' ').collect();
        let [range, permissions, offset, ..] = fields[..] else {
            continue;
        };
        let name = fields.get(5).map_or("", |field| field.trim_start());
        let inode = if name.starts_with('/') { "1" } else { "0" };
        let _infallible = writeln!(text, "{range} {permissions} {offset} 00:00 {inode} {name}");
    }
    text
}
