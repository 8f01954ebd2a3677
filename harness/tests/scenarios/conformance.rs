//! The conformance suite for TCP: a program observes the same outcomes under both drivers.

use super::fixture::ClusterFixture;

/// A scenario in which a client exchanges data with an echo server.
struct Case {
    /// The keys of a fault on the link, or an empty string.
    fault: &'static str,
    /// The size of each exchange, in bytes.
    sizes: &'static str,
    /// The shortest time that a complete exchange may take.
    min_s: f64,
    /// The client's timeout.
    timeout_s: f64,
    expected: &'static str,
}

const HEALTHY: Case = Case {
    fault: "",
    sizes: "10",
    min_s: 0.0,
    timeout_s: 25.0,
    expected: "echoed",
};

fn assert_conforms(case: &Case) {
    let Case {
        fault,
        sizes,
        min_s,
        timeout_s,
        expected,
    } = case;
    let mut scenario = format!(
        "[scenario]
        name = 'conformance'

        [[process]]
        name = 'server'
        command = ['python3', 'main.py']

        [[process]]
        name = 'client'
        command = ['python3', 'main.py']
        needs = ['server']
        env = {{ SIZES = '{sizes}', MIN_S = '{min_s}', TIMEOUT = '{timeout_s}' }}

        [[check]]
        name = 'exits'
        process = 'client'
        exit = 0
        "
    );
    if !fault.is_empty() {
        scenario += &format!("[[fault]]\nfrom = 'client'\nto = 'server'\n{fault}\n");
    }

    for clock in ["auto", "real"] {
        let mut cluster = ClusterFixture::from_scenario("conformance", &scenario).with_clock(clock);
        for file in ["server/main.py", "client/main.py"] {
            cluster.write(file, include_str!("../fixtures/clusters/transfer.py"));
        }

        let verdict = cluster.run();

        assert_eq!(verdict["verdict"], "valid", "{clock}: {verdict:#}");
        assert_eq!(cluster.read("client/result.txt"), *expected, "{clock}");
        let is_weaker = verdict["warnings"]
            .to_string()
            .contains("isolation is weaker");
        assert_eq!(is_weaker, verdict["time_mode"] == "real", "{verdict:#}");
    }
}

#[test]
fn bytes_arrive_in_order_across_a_half_close() {
    assert_conforms(&Case {
        sizes: "0 1 1048576",
        expected: "echoed echoed echoed",
        ..HEALTHY
    });
}

#[test]
fn cut_link_breaks_connections() {
    assert_conforms(&Case {
        fault: "kind = 'cut'",
        expected: "broken",
        ..HEALTHY
    });
}

#[test]
fn black_hole_causes_a_timeout() {
    assert_conforms(&Case {
        fault: "kind = 'cut'\nhow = 'blackhole'",
        timeout_s: 0.3,
        expected: "timeout",
        ..HEALTHY
    });
}

#[test]
fn delay_applies_in_both_directions() {
    assert_conforms(&Case {
        fault: "kind = 'delay'\nlatency = 150",
        min_s: 0.3,
        ..HEALTHY
    });
}

#[test]
fn slow_link_limits_the_rate() {
    assert_conforms(&Case {
        fault: "kind = 'slow'\nbytes_per_s = 2000000",
        sizes: "500000",
        min_s: 0.45,
        ..HEALTHY
    });
}

#[test]
fn loss_breaks_one_connection_after_some_bytes() {
    assert_conforms(&Case {
        fault: "kind = 'loss'\nprobability = 1\nafter_bytes = 1000\ncount = 1",
        sizes: "5000 5000",
        expected: "broken echoed",
        ..HEALTHY
    });
}
