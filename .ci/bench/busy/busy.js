// Does the kind of work that the argument names, and prints how long it took.
const { once } = require("events");
const { Worker } = require("worker_threads");

const ECHO = `const { parentPort } = require("worker_threads");
  parentPort.on("message", (item) => parentPort.postMessage(item));`;

const kinds = {
  async handovers() {
    const worker = new Worker(ECHO, { eval: true });
    for (let item = 0; item < 25_000; item++) {
      worker.postMessage(item);
      await once(worker, "message");
    }
    await worker.terminate();
  },
  async clock() {
    for (let i = 0; i < 2_000_000; i++) globalThis.sink = Date.now() + performance.now();
  },
  async loop() {
    for (let i = 0; i < 300_000; i++) await new Promise(setImmediate);
  },
  async small() {
    for (let i = 0; i < 10_000_000; i++) globalThis.sink = new Array(8);
  },
  async large() {
    for (let i = 0; i < 100; i++) globalThis.sink = Buffer.alloc(16 << 20);
  },
};

const start = performance.now();
kinds[process.argv[2]]().then(() => console.log((performance.now() - start) / 1000));
