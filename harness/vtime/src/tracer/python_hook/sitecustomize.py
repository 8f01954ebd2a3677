# Every Python program loads this in virtual time. The other side is syscalls/hooks.rs.
#
# The addresses of objects decide the order of sets. A recorded run and `splitbrain debug` therefore
# execute the same code, until the tracer says that a debugger is due. Keep this file small, because
# it is compiled at each start, and let Python 2 parse it.
import os, sys

HOOK_FD, STOP_SIGNAL = 0x70646200, 57
FREEZE, START, IS_STOP_DUE, IS_DEBUGGED, HAS_DEBUGGER, TRANSLATE = 1, 100, 103, 104, 105, 107
DIRECTORY = os.path.dirname(__file__)

parts = {}


def request(kind, text=" "):
    buffer = bytearray(text.encode(errors="replace"))
    return buffer[: preadv(HOOK_FD, [buffer], kind)].decode(errors="replace")


def load(name):
    """Returns the globals of a file in this directory. It can use `request` and `on_failure`."""
    if name not in parts:
        path = DIRECTORY + "/" + name + ".py"
        label = "<" + path + ">"
        part = {"__name__": __name__, "__file__": label, "request": request, "on_failure": on_failure}
        with FileIO(path) as file:
            exec(compile(file.read(), label, "exec"), part)
        parts[name] = part
    return parts[name]


def translate(path):
    return request(TRANSLATE, path.ljust(1024)) or path


def debug(function, *arguments):
    request(FREEZE)
    load("debugger")[function](*arguments)


def on_signal(number, frame):
    if request(IS_STOP_DUE):
        debug("stop", frame)


def on_failure(label, error, traceback):
    if traceback and request(IS_DEBUGGED):
        debug("post_mortem", label, error, traceback)


def on_breakpoint(*arguments, **options):
    if request(HAS_DEBUGGER):
        debug("set_trace", sys._getframe(1))
    else:
        return sys.__breakpointhook__(*arguments, **options)


def on_exception(kind, error, traceback, report=sys.excepthook):
    on_failure("Uncaught", error, traceback)
    # If the process lives on, nothing else distinguishes this from the log of a handled error.
    is_uncaught = isinstance(error, Exception) and error is getattr(sys, "last_value", None)
    if is_uncaught and sys.stderr and "threading" in sys.modules:
        if sum(not thread.daemon for thread in sys.modules["threading"].enumerate()) > 1:
            sys.stderr.write("Exception in thread MainThread:\n")
    report(kind, error, traceback)


def on_thread_exception(failure):
    if failure.exc_type is not SystemExit:
        on_failure("Uncaught", failure.exc_value, failure.exc_traceback)
    report_thread_exception(failure)


class RunnerDetector:
    @staticmethod
    def find_spec(name, path=None, target=None):
        if name in ("unittest.main", "_pytest.main"):
            load("runners")["attach"](name)


sys.path[:] = [entry for entry in sys.path if entry != DIRECTORY]
sys.path_importer_cache.pop(DIRECTORY, None)
others = [entry for entry in os.environ.pop("PYTHONPATH", DIRECTORY).split(":") if entry != DIRECTORY]
if others:
    os.environ["PYTHONPATH"] = ":".join(others)

if sys.version_info >= (3, 8) and hasattr(os, "preadv"):
    import _signal, _thread

    # A test may replace these with mocks.
    from _io import FileIO
    from builtins import bytearray
    from os import preadv

    # Tools such as coverage.py ignore code whose file name is in angle brackets.
    for function in list(globals().values()) + [RunnerDetector.find_spec]:
        if getattr(function, "__globals__", None) is globals():
            function.__code__ = function.__code__.replace(co_filename="<" + __file__ + ">")

    sys.excepthook = sys.__excepthook__ = on_exception
    sys.breakpointhook = on_breakpoint
    sys.meta_path.insert(0, RunnerDetector)
    report_thread_exception, _thread._excepthook = _thread._excepthook, on_thread_exception
    if "threading" in sys.modules:
        sys.modules["threading"].excepthook = on_thread_exception
    try:
        _signal.signal(STOP_SIGNAL, on_signal)
    except ValueError:
        pass  # This is a subinterpreter.

    # An editable install has the real path of its project.
    sys.path[:] = map(translate, sys.path)
    for name in list(sys.modules):
        if name.startswith("__editable__"):
            mapping = getattr(sys.modules[name], "MAPPING", {})
            mapping.update(zip(mapping, map(translate, mapping.values())))

    if "SPLITBRAIN_BYTECODE" in os.environ:
        load("bytecode")
    schedule = request(START, " " * 64)
    if schedule:
        load("switches")["install"](*map(int, schedule.split()))
    on_signal(STOP_SIGNAL, None)

# Run the module that this one hides.
if sys.version_info >= (3, 5):
    hidden = sys.modules["_frozen_importlib_external"].PathFinder.find_spec(__name__)
    if hidden and hidden.loader:
        sys.modules[__name__] = sys.modules["_frozen_importlib"].module_from_spec(hidden)
        hidden.loader.exec_module(sys.modules[__name__])
