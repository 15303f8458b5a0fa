/**
 * `node probe.js FILE REMAINING`: loads a handler and invokes it three times, with REMAINING ms each. For
 * each invocation, prints the CPU time of the process and the time until the worker first polls, in ms. The
 * first invocation includes loading the code.
 */
const [, , file, remaining] = process.argv;

function now() {
  const { user, system } = process.cpuUsage();
  return { cpu: (user + system) / 1000, wall: performance.now() };
}

let polled;
const open = process.dlopen;
// The SDK polls through functions of its native code, so they are wrapped here.
process.dlopen = function dlopen(module, ...rest) {
  open.call(this, module, ...rest);
  const native = { ...module.exports };
  for (const name of ['workerPollWorkflowActivation', 'workerPollActivityTask']) {
    const poll = native[name];
    if (poll === undefined) continue;
    native[name] = function workerPoll(...args) {
      polled ??= now();
      return poll(...args);
    };
  }
  module.exports = native;
};

async function main() {
  let began = now();
  const { handler } = await import(file);
  const invocations = [];
  for (let invocation = 0; invocation < 3; invocation += 1) {
    if (invocation > 0) began = now();
    polled = undefined;
    const end = Date.now() + Number(remaining);
    await handler({}, { functionVersion: '1', getRemainingTimeInMillis: () => end - Date.now() });
    invocations.push({ cpu: polled.cpu - began.cpu, wall: polled.wall - began.wall });
  }
  const memory = process.resourceUsage().maxRSS / 1024;
  process.stdout.write(JSON.stringify({ invocations, memory }), () => process.exit());
}

void main();
