/**
 * `node --expose-gc warm-invocations.js FILE COUNT`: invokes a handler COUNT times. After every 100
 * invocations, prints the open file descriptors and the memory in MB as a line of JSON.
 */
const { readdirSync } = require('node:fs');

async function main(file, count) {
  const { handler } = await import(file);
  // Ends each invocation after its first polls. An idle one would last for Temporal's cool-off of 2 s.
  setInterval(() => process.emit('SIGTERM'), 50);
  for (let done = 1; done <= count; done += 1) {
    await handler({}, { functionVersion: '1', getRemainingTimeInMillis: () => 600_000 });
    if (done % 100 !== 0) continue;
    globalThis.gc();
    const { heapUsed, rss } = process.memoryUsage();
    const descriptors = readdirSync('/dev/fd').length;
    console.log(JSON.stringify({ done, descriptors, heap: heapUsed / 1e6, resident: rss / 1e6 }));
  }
  process.exit();
}

void main(process.argv[2], Number(process.argv[3]));
