"""Starts pdb for `splitbrain debug`. The other side is pdb.rs.

sitecustomize.py loads this file at the first stop, and provides `request`.
"""
import _thread, os, sys

MAX_BYTES = 1 << 16
FETCH, FREEZE, THAW, WRITE, READ, QUIT = range(6)
LIBRARIES = ("/lib/python", "/lib64/python", "-packages/", "<", "maelstrom.py", "/virtual-hooks/")

debuggers, breakpoints, callbacks = {}, {}, []
# The body of the awaited message, whether a stop is still due, and whether the body has been parsed.
body, is_due, is_parsed = None, False, False


def is_own(frame):
    return not any(part in frame.f_code.co_filename for part in LIBRARIES)


def frozen(function):
    """Makes a function take no virtual time."""

    def wrapper(*args):
        request(FREEZE)
        try:
            return function(*args)
        finally:
            request(THAW)

    return wrapper


class Terminal:
    encoding = "utf-8"

    def write(self, text):
        request(WRITE, text)

    def readline(self):
        return request(READ, " " * MAX_BYTES)

    def flush(self):
        pass


@frozen
def debugger():
    """Returns the debugger of this thread. All of them share their breakpoints."""
    import pdb

    class Debugger(pdb.Pdb):
        interaction = frozen(pdb.Pdb.interaction)

        def do_quit(self, _):
            request(QUIT)
            os._exit(0)

        do_q = do_exit = do_EOF = do_quit

    new = Debugger(stdin=Terminal(), stdout=Terminal(), nosigint=True, readrc=False, skip=[__name__])
    new.breaks = breakpoints
    return debuggers.setdefault(_thread.get_ident(), new)


def holds_message(value, depth=2):
    """Runs none of the program's code, such as properties."""
    if type(value) is not dict:
        try:
            value = object.__getattribute__(value, "__dict__")
        except AttributeError:
            return False
    return value == body or depth > 1 and any(holds_message(it, 1) for it in list(value.values())[:20])


def watch(frame, event, argument, is_new=False):
    """Traces a thread until it reaches the handler or a breakpoint."""
    global is_due, is_parsed
    file = frame.f_code.co_filename
    if event == "call":
        if is_due and is_parsed and is_own(frame):
            return lambda *args: watch(*args, is_new=True)
        return watch if is_due or file in breakpoints else None
    has_message = is_due and (body is None or any(map(holds_message, list(frame.f_locals.values()))))
    is_parsed |= has_message and file != __file__
    is_handler = is_due and is_own(frame) and (has_message or is_new)
    if event != "line" or not (is_handler or frame.f_lineno in breakpoints.get(file, ())):
        return watch
    is_due &= not is_handler
    it = debugger()
    it.set_trace(frame)
    it.set_step() if is_handler else it.set_continue()
    return it.trace_dispatch(frame, event, argument)


def trace_future_threads():
    """Wraps the functions that `threading` will use. Importing it early would change the run."""

    def traced(start):
        def start_traced(function, *args, **options):
            def run(*args, **kwargs):
                sys.settrace(watch)
                return function(*args, **kwargs)

            return start(run, *args, **options)

        return start_traced

    for name in ("start_new_thread", "start_joinable_thread"):
        if hasattr(_thread, name):
            setattr(_thread, name, traced(getattr(_thread, name)))


def trace_all_threads():
    threading, frames = sys.modules.get("threading"), sys._current_frames()
    for frame in frames.values():
        while frame:
            frame.f_trace, frame = watch, frame.f_back
    if hasattr(threading, "settrace_all_threads"):
        return threading.settrace_all_threads(watch)
    if threading:
        threading.settrace(watch)
    else:
        trace_future_threads()
    if len(frames) > 1 and sys.version_info >= (3, 9):
        from ctypes import PYFUNCTYPE, c_int, c_void_p, py_object, pythonapi as api

        @PYFUNCTYPE(c_int, c_void_p, py_object, c_int, c_void_p)
        def start(_, frame, event, __):
            sys.settrace(watch)
            frame.f_trace = watch(frame, {0: "call", 2: "line"}.get(event), None)
            return 0

        callbacks.append(start)
        for function in (api.PyInterpreterState_Get, api.PyInterpreterState_ThreadHead, api.PyThreadState_Next):
            function.restype = c_void_p
        thread = api.PyInterpreterState_ThreadHead(c_void_p(api.PyInterpreterState_Get()))
        while thread:
            api._PyEval_SetTrace(c_void_p(thread), start, None)
            thread = api.PyThreadState_Next(c_void_p(thread))
    sys.settrace(watch)


def prompt_in(frame):
    """Opens the prompt in a caller. pdb would trace itself, unless a trace function starts it."""

    def start(*_):
        it = debugger()
        it.set_trace(frame)
        it.set_step()
        it.trace_dispatch(frame, "line", None)

    sys.settrace(start)
    is_own(frame)


@frozen
def stop(frame):
    """Fetches the request to stop. The signal has interrupted `frame`, which is None at startup."""
    global body, is_due
    import json

    text = request(FETCH, " " * MAX_BYTES)
    is_immediate = text == "now"
    is_complete = 0 < len(text.encode()) < MAX_BYTES
    body = json.loads(text) if is_complete and not is_immediate else None
    trace_all_threads()

    if is_immediate and frame:
        own = frame
        while own and not is_own(own):
            own = own.f_back
        prompt_in(own or frame)
    else:
        is_due = True


def set_trace(frame):
    debugger().set_trace(frame)


@frozen
def post_mortem(label, error, traceback):
    """Opens the prompt in the innermost frame of the program's own code."""
    entries = []
    while traceback:
        entries.append(traceback)
        traceback = traceback.tb_next
    while not is_own(entries[-1].tb_frame) and any(is_own(entry.tb_frame) for entry in entries):
        entries.pop()
    for entry in reversed(entries):
        traceback = type(entry)(traceback, entry.tb_frame, entry.tb_lasti, entry.tb_lineno)

    Terminal().write(f"{label} {error!r}\n")
    it = debugger()
    it.reset()
    it.interaction(None, traceback)
