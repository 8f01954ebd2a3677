"""Reports each test of unittest and pytest. sitecustomize.py provides `request` and `on_failure`."""
import sys

# A test may replace these with mocks.
from builtins import any, getattr, len, str, type

TEST = 106
LIBRARIES = ("/lib/python", "/lib64/python", "-packages/", "<")

# The tests of unittest that are in progress. A test may run others, whose results it expects.
running = []


def report(status, name, location="", message=""):
    request(TEST, "\n".join([status, name.partition("\n")[0][:200], location[:200], message[:300]]))


def report_failure(name, error, traceback):
    try:
        message = str(error).strip().partition("\n")[0]
    except Exception:
        message = ""
    kind = type(error).__name__
    report("failed", name, find_location(traceback), f"{kind}: {message}" if message else kind)
    on_failure(f"{name} failed with", error, traceback)


def find_location(traceback):
    """Returns the innermost line of the program's own code."""
    location = ""
    while traceback:
        path = traceback.tb_frame.f_code.co_filename
        if not any(part in path for part in LIBRARIES):
            location = f"{path.rpartition('/')[2]}:{traceback.tb_lineno}"
        traceback = traceback.tb_next
    return location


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
    "addSkip": lambda name, reason: report("skipped", name),
    "addUnexpectedSuccess": lambda name: report("failed", name, message="unexpected success"),
    "addFailure": on_unittest_error,
    "addError": on_unittest_error,
    "addSubTest": lambda name, subtest, info: on_unittest_error(name, info),
}


class PytestPlugin:
    def pytest_runtest_logstart(self, nodeid):
        report("running", nodeid)

    def pytest_runtest_logreport(self, report):
        on_pytest_report(report)

    def pytest_exception_interact(self, node, call):
        report_failure(node.nodeid, call.excinfo.value, call.excinfo.tb)


def on_pytest_report(result):
    if result.when == "call" or not result.passed:
        report(result.outcome, result.nodeid)


def attach_to_pytest(config_module):
    original = config_module.get_config

    def get_config(*arguments, **options):
        # Any later configuration belongs to a nested run.
        config_module.get_config = original
        config = original(*arguments, **options)
        config.pluginmanager.register(PytestPlugin(), "splitbrain")
        return config

    config_module.get_config = get_config


def attach(module):
    """Handles the import of a `module` that follows the one to be observed."""
    if module == "unittest.case" and hasattr(sys.modules.get("unittest.result"), "TestResult"):
        for method, listener in UNITTEST_LISTENERS.items():
            observe(sys.modules["unittest.result"].TestResult, method, listener)
    elif module == "_pytest.main" and hasattr(sys.modules.get("_pytest.config"), "get_config"):
        attach_to_pytest(sys.modules["_pytest.config"])
