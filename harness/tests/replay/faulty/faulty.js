// A node that has the fault in its argument when it gets its first message.
process.stdin.on("data", function handle() {
  const fault = process.argv[2];
  if (fault === "crash") fault.missing(); // crash
  if (fault === "deadlock") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0); // deadlock
  while (fault === "loop"); // loop
});
