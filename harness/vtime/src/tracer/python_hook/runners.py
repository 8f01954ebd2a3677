"""Reports each test of unittest and pytest. sitecustomize.py provides `request` and `on_failure`."""
import sys

# A test may replace these with mocks.
from builtins import any, getattr, hasattr, len, str, type
from os import getpid

TEST = 106
LIBRARIES = ("/lib/python", "/lib64/python", "-packages/", "<")

# The tests that are in progress. A test may run others, whose results it expects.
running = []
# The outermost runner, while it is in progress.
runners = []
# The places outside of a test's own file that have raised a skip which is not yet reported.
skip_origins = []
# The failed subtests of the current test. pytest still reports that test as passed.
failed_subtests = []


def report(status, name="", location="", message=""):
    fields = [str(getpid()), status, name.partition("\n")[0][:200], location[:200], message[:300]]
    request(TEST, "\n".join(fields))


def start_runner():
    runners.append(None)
    report("started")


def finish_runner():
    runners.clear()
    report("finished")


def report_skip(name, reason):
    origin = skip_origins.pop(0) if skip_origins else ""
    report("skipped", name, origin, str(reason).strip().partition("\n")[0])


def report_pytest_skip(result):
    # The description of a skip is its file, its line and its reason.
    reason = result.longrepr[2] if isinstance(result.longrepr, tuple) else ""
    report_skip(result.nodeid, reason.replace("Skipped: ", "", 1))


def report_failure(name, error, traceback):
    try:
        message = str(error).strip().partition("\n")[0]
    except Exception:
        message = ""
    kind = type(error).__name__
    report("failed", name, find_location(traceback), f"{kind}: {message}" if message else kind)
    on_failure(f"{name} failed with", error, traceback)


def is_own(frame):
    path = frame.f_code.co_filename
    return path != __file__ and not any(part in path for part in LIBRARIES)


def format_location(frame, line):
    return f"{frame.f_code.co_filename.rpartition('/')[2]}:{line}"


def find_location(traceback):
    """Returns the innermost line of the program's own code."""
    location = ""
    while traceback:
        if is_own(traceback.tb_frame):
            location = format_location(traceback.tb_frame, traceback.tb_lineno)
        traceback = traceback.tb_next
    return location


def observe_skips(exception_class):
    """Records the origin of each such exception that comes from another file than its test."""
    original = exception_class.__init__

    def observed(exception, *arguments, **options):
        original(exception, *arguments, **options)
        frames = []
        frame = sys._getframe()
        while frame:
            if is_own(frame):
                frames.append(frame)
            frame = frame.f_back
        if frames and frames[0].f_code.co_filename != frames[-1].f_code.co_filename:
            skip_origins.append(format_location(frames[0], frames[0].f_lineno))

    exception_class.__init__ = observed


def observe_runner(runner_class, method):
    """Reports the start and the end of a method that loads or runs tests, unless it exits."""
    original = getattr(runner_class, method)

    def observed(*arguments, **options):
        is_outermost = not runners and not running
        if not is_outermost:
            return original(*arguments, **options)
        start_runner()
        try:
            result = original(*arguments, **options)
        except Exception:
            finish_runner()
            raise
        finish_runner()
        return result

    setattr(runner_class, method, observed)


def observe(result_class, method, listener):
    """Calls `listener` with the name of the test before each call of a method of TestResult."""
    original = getattr(result_class, method)

    def observed(result, test, *arguments, **options):
        if method == "startTest":
            running.append(None)
        if len(running) <= 1 and not options:
            try:
                # A test may have an attribute `id` of its own.
                listener(type(test).id(test).replace("__main__.", ""), *arguments)
            except Exception:
                pass  # An unusual test must not fail because it is observed.
        if method == "stopTest" and running:
            running.pop()
        return original(result, test, *arguments, **options)

    setattr(result_class, method, observed)


def on_unittest_error(name, info):
    if info:
        report_failure(name, info[1], info[2])


UNITTEST_LISTENERS = {
    "startTest": lambda name: report("running", name),
    "stopTest": lambda name: None,
    "addSuccess": lambda name: report("passed", name),
    "addExpectedFailure": lambda name, info: report("passed", name),
    "addSkip": report_skip,
    "addUnexpectedSuccess": lambda name: report("failed", name, message="unexpected success"),
    "addFailure": on_unittest_error,
    "addError": on_unittest_error,
    "addSubTest": lambda name, subtest, info: on_unittest_error(name, info),
}


class PytestPlugin:
    is_over = False

    def pytest_collectreport(self, report):
        if report.skipped:
            report_pytest_skip(report)

    def pytest_runtest_logstart(self, nodeid):
        running.append(None)
        failed_subtests.clear()
        report("running", nodeid)

    def pytest_runtest_logreport(self, report):
        on_pytest_report(report)

    def pytest_runtest_logfinish(self):
        del running[-1:]

    def pytest_exception_interact(self, node, call, report):
        # A module that raises unittest's SkipTest also gets here.
        if report.failed:
            report_failure(node.nodeid, call.excinfo.value, call.excinfo.tb)

    def pytest_keyboard_interrupt(self):
        # This includes `pytest.exit`, after which the remaining tests never run.
        self.is_over = True

    def pytest_sessionfinish(self):
        if not self.is_over:
            self.is_over = True
            running.clear()
            finish_runner()

    # Some projects call `os._exit` in this hook, to end their threads.
    pytest_sessionfinish.pytest_impl = {"tryfirst": True}


def on_pytest_report(result):
    if hasattr(result, "context") and result.failed:
        failed_subtests.append(result)
    if failed_subtests:
        report("failed", result.nodeid)
    elif result.skipped and hasattr(result, "wasxfail") and not skip_origins:
        report("passed", result.nodeid)
    elif result.skipped:
        report_pytest_skip(result)
    elif result.when == "call" or not result.passed:
        report(result.outcome, result.nodeid)


def attach_to_pytest(config_class, outcomes):
    # The command `pytest` may already be creating its configuration, but has not yet parsed it.
    original = config_class.parse

    def parse(config, *arguments, **options):
        if not runners and not running:
            plugin = PytestPlugin()
            config.pluginmanager.register(plugin, "splitbrain")
            # Flags such as `--version` start no session.
            config.add_cleanup(plugin.pytest_sessionfinish)
            start_runner()
        return original(config, *arguments, **options)

    config_class.parse = parse
    for name in ("Skipped", "XFailed"):
        if hasattr(outcomes, name):
            observe_skips(getattr(outcomes, name))


def attach_to_unittest(unittest):
    for method, listener in UNITTEST_LISTENERS.items():
        observe(unittest.TestResult, method, listener)
    observe_runner(unittest.TestLoader, "discover")
    observe_runner(unittest.TestLoader, "loadTestsFromName")
    observe_runner(unittest.TestSuite, "run")
    observe_skips(unittest.SkipTest)


def attach(module):
    """Handles the import of a `module` that follows those to be observed."""
    if module == "unittest.main" and hasattr(sys.modules.get("unittest"), "TestLoader"):
        attach_to_unittest(sys.modules["unittest"])
    elif module == "_pytest.main" and hasattr(sys.modules.get("_pytest.config"), "Config"):
        attach_to_pytest(sys.modules["_pytest.config"].Config, sys.modules.get("_pytest.outcomes"))
