"""Switches between threads for --explore. The other side is python.rs.

CPython 3.10 and later hand over the interpreter lock at the start of a function, at a backward
jump, and after a call of C code. Older versions do so there too. This hook switches nowhere else,
and traces nothing until the program starts a thread. sitecustomize.py provides `request`.
"""
import _thread, sys

# A test may replace these with mocks.
from builtins import any, hasattr, hash, len, list, type

SWITCH, OVERTAKERS = 101, 102
LIBRARIES = ("/lib/python", "/lib64/python", "-packages/", "<frozen", "/virtual-hooks/")
JOB_FILES = ("/threading.py", "/concurrent/futures/thread.py")
CALLS = "CALL CALL_METHOD CALL_FUNCTION CALL_FUNCTION_KW CALL_FUNCTION_EX"
JUMPS = "JUMP_BACKWARD JUMP_ABSOLUTE POP_JUMP_BACKWARD_IF_TRUE POP_JUMP_BACKWARD_IF_FALSE"
# The flags of generators and coroutines, which do not always check for a switch when they resume.
RESUMABLE = 0x20 | 0x80 | 0x200
# Tracing is slow. A function may use this many instructions, and earns more with each call.
FIRST_CREDIT, CREDIT_PER_CALL, MAX_DEBT = 10_000, 4, 500
MAX_VISITS = 24
# With sys.monitoring, an instruction is sampled after this many events, and later ignored.
UNSAMPLED_EVENTS, MAX_EVENTS = 500, 100_000
# Python 3.12 can crash if a trace function follows instructions, and has a better interface.
HAS_MONITORING = hasattr(sys, "monitoring")
TOOL_ID = 4

call_opcodes, jump_opcodes = set(), set()
# The short name of each file, or "" for a library.
file_names = {}
# The credit of each function.
credits = {}
# For each suspended thread, the lines that others have passed.
suspended = {}
thread_count = 0
this_thread = _thread._local()
event_counts = {}


def file_name(frame):
    path = frame.f_code.co_filename
    if path not in file_names:
        is_library = any(part in path for part in LIBRARIES)
        file_names[path] = "" if is_library else path.rpartition("/")[2]
    return file_names[path]


def starts_job(code):
    """Returns whether a thread or a pool starts its work here, which may have no code of the program."""
    return code.co_name == "run" and code.co_filename.endswith(JOB_FILES)


def describe_line(frame):
    return f"{frame.f_code.co_filename.rpartition('/')[2]}:{frame.f_lineno or 0}"


class Tracer:
    """Traces one thread."""

    def __init__(self):
        global thread_count
        thread_count += 1
        self.number = thread_count
        self.python_calls = 0
        self.visits = {}

    def start(self):
        if HAS_MONITORING:
            this_thread.tracer = self
        else:
            sys.settrace(self.on_call)

    def on_call(self, frame, event, argument):
        self.python_calls += 1
        has_traced_caller = self.is_traced(frame.f_back)
        if file_names.get(frame.f_code.co_filename) != "" and self.trace_frame(frame):
            shown = frame
        elif has_traced_caller:
            shown = frame.f_back
        elif starts_job(frame.f_code):
            shown = frame
        else:
            return None

        if not frame.f_code.co_flags & RESUMABLE:
            self.on_switch_point(frame, shown)
        return frame.f_trace

    def is_traced(self, caller):
        """Resumes the tracing of a long-lived frame, which earns credit with the calls that it makes."""
        if not caller or file_names.get(caller.f_code.co_filename) == "":
            return False
        return caller.f_trace or self.trace_frame(caller)

    def trace_frame(self, frame):
        """Traces the instructions of a frame, unless it is in a library or has no credit."""
        if not file_name(frame):
            return False
        code = frame.f_code
        credit = credits.setdefault((code.co_filename, code.co_firstlineno), [FIRST_CREDIT])
        credit[0] += CREDIT_PER_CALL
        if credit[0] < 0:
            return False

        instructions = code.co_code
        last_opcode = last_offset = last_calls = None

        def on_instruction(frame, event, argument):
            nonlocal last_opcode, last_offset, last_calls
            credit[0] -= 1
            if credit[0] < -MAX_DEBT or event == "return":
                frame.f_trace = None
                frame.f_trace_opcodes = False
            elif event == "opcode":
                offset = frame.f_lasti
                if last_opcode in call_opcodes and last_calls == self.python_calls:
                    self.on_switch_point(frame, frame)
                elif last_opcode in jump_opcodes and offset < last_offset:
                    self.on_switch_point(frame, frame)
                last_opcode, last_offset, last_calls = instructions[offset], offset, self.python_calls
            else:
                last_opcode = None

        frame.f_trace = on_instruction
        frame.f_trace_lines = False
        frame.f_trace_opcodes = True
        return True

    def on_switch_point(self, frame, shown):
        """May suspend the thread in `frame`. The report names the line of the frame `shown`."""
        # Neither names nor line numbers may change the schedule.
        site = len(shown.f_code.co_code) << 16 | max(shown.f_lasti, 0)
        count = self.visits[site] = self.visits.get(site, 0) + 1
        if (hash((seed, self.number, site, count)) >> 16) % one_in == 0:
            self.switch(f"{site} {describe_line(shown)}")
            # These versions write a copy of the variables back, which would undo the changes that
            # other threads have made to a closure. Reading the attribute renews the copy.
            if sys.version_info < (3, 11):
                frame.f_locals

        if suspended:
            visit = f"{self.number} {describe_line(shown)}"
            for visits in list(suspended.values()):
                if len(visits) < MAX_VISITS:
                    visits[visit] = None

    def switch(self, place):
        suspended[self.number] = {}
        try:
            request(SWITCH, place)
        finally:
            visits = suspended.pop(self.number)
        if visits:
            request(OVERTAKERS, "\n".join(visits))


def on_event(code, offset, is_switch_point):
    """Handles an event of sys.monitoring, on behalf of its callback."""
    frame = sys._getframe(2)
    if not file_name(frame) and not starts_job(code):
        return sys.monitoring.DISABLE

    key = code.co_filename, code.co_firstlineno, offset, is_switch_point
    count = event_counts[key] = event_counts.get(key, 0) + 1
    if is_switch_point and count % (1 + count // UNSAMPLED_EVENTS) == 0 and hasattr(this_thread, "tracer"):
        this_thread.tracer.on_switch_point(frame, frame)
    return sys.monitoring.DISABLE if count > MAX_EVENTS else None


def start_monitoring():
    import atexit
    from types import FunctionType, MethodType

    def on_start(code, offset):
        return on_event(code, offset, True)

    def on_jump(code, offset, target):
        return on_event(code, offset, target < offset and code.co_code[offset] in jump_opcodes)

    def on_call(code, offset, callee, argument):
        """Stands for the start of the callee, which may be in a library."""
        function = callee.__func__ if type(callee) is MethodType else callee
        return on_event(code, offset, type(function) is FunctionType and not function.__code__.co_flags & RESUMABLE)

    def on_c_return(code, offset, callee, argument):
        # This event is disabled together with its call.
        on_event(code, offset, True)

    monitoring, events = sys.monitoring, sys.monitoring.events
    if monitoring.get_tool(TOOL_ID):
        return
    monitoring.use_tool_id(TOOL_ID, "splitbrain")
    monitoring.register_callback(TOOL_ID, events.PY_START, on_start)
    monitoring.register_callback(TOOL_ID, events.JUMP, on_jump)
    monitoring.register_callback(TOOL_ID, events.CALL, on_call)
    monitoring.register_callback(TOOL_ID, events.C_RETURN, on_c_return)
    monitoring.set_events(TOOL_ID, events.PY_START | events.JUMP | events.CALL)
    atexit.register(monitoring.set_events, TOOL_ID, 0)


def trace_first_thread():
    import atexit, opcode

    for names, opcodes in (CALLS, call_opcodes), (JUMPS, jump_opcodes):
        opcodes.update(opcode.opmap[name] for name in names.split() if name in opcode.opmap)

    tracer = Tracer()
    if HAS_MONITORING:
        tracer.start()
        start_monitoring()
    # A debugger or a coverage tool takes precedence.
    elif sys.gettrace() is None:
        atexit.register(sys.settrace, None)
        tracer.start()
        frame = sys._getframe()
        while frame:
            tracer.trace_frame(frame)
            frame = frame.f_back


def with_tracing(start_thread):
    """Returns a replacement for a function that starts a thread."""

    def start(function, *args, **kwargs):
        if thread_count == 0:
            trace_first_thread()
        tracer = Tracer()

        def run(*args, **kwargs):
            tracer.start()
            return function(*args, **kwargs)

        return start_thread(run, *args, **kwargs)

    return start


def install(*schedule):
    global seed, one_in
    seed, one_in = schedule
    for module, prefix in (_thread, ""), (sys.modules.get("threading"), "_"):
        for name in prefix + "start_new_thread", prefix + "start_joinable_thread":
            if hasattr(module, name):
                setattr(module, name, with_tracing(getattr(module, name)))
