// Hides the arguments that the tracer has added. Runners such as AVA pass theirs on to worker
// threads, which reject `--trace-sigint`.
if (process.execArgv[0] === "--trace-sigint") process.execArgv.splice(0, 2);
