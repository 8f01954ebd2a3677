//! A running program replaces one of its files with a link, before the next process starts.

use super::course::Course;

/// The client starts when the server is listening. It prints whatever it can read.
const SCENARIO: &str = "
scenario.name = 'swap'
options.node_count = 1
check = [{ name = 'exit', process = 'client', exit = 0 }]

[[process]]
name = 'server'
dir = '.'
ports = 1
command = ['python3', 'server.py']

[[process]]
name = 'client'
background = false
needs = ['n0']
dir = '.'
command = ['sh', 'client.sh']
";

/// Every program may read a `package.json` in its project or above it.
const SERVER: &str = "
import os, socket
os.remove('package.json')
os.symlink('/', 'package.json')
server = socket.create_server(('', int(os.environ['PORT'])))
server.accept()
";

in_every_setup!(readable_file_becomes_link, tools: &[]);
fn readable_file_becomes_link(course: &Course) {
    course.write("swap.toml", SCENARIO);
    course.write_suite("[[item]]\nid = 'swap'\npoints = 10\nkind = 'run'\nscenario = 'swap.toml'");
    course.write("class/eve/package.json", "{}");
    course.write("class/eve/server.py", SERVER);
    course.write(
        "class/eve/client.sh",
        "test -L package.json && ! cat @TOP@/private/secret && ! cat @TOP@/course/suite.toml",
    );

    course.grade_class("").assert_points("eve", Some(10));
    let replay = course.splitbrain("replay graded/submissions/eve/swap");

    assert!(replay.is_success(), "{replay}");
}
