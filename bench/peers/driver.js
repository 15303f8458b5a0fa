/**
 * The protocol of the drivers. A *driver* is the client of one system. The benchmark starts it as a child process,
 * and the driver starts the system's servers and workers. It calls `drive` with a function that receives
 * `{ folder, variant }` and returns:
 *
 *   versions  a text with the versions of the system
 *   tasks     functions `(id, input) => output` by name. Each runs one task, whose steps return their input
 *   lists     functions `({ id, model, rows, atOnce }) => outputs`, by the name of the way to run a list. Each makes
 *             one model call per row
 *   stop()    optional: stops everything that the driver has started
 *
 * This module takes the times and checks each output. A wrong or missing output fails the request.
 */
const { randomUUID } = require('node:crypto');
const { setTimeout: delay } = require('node:timers/promises');
const { inspect } = require('node:util');
const { killDescendants } = require('./accounting');
const { PAYLOAD, answerTo, mapConcurrently, rowsOf } = require('./work');

/** Time in ms for a driver to stop gracefully after the benchmark has ended. */
const STOP_TIMEOUT = 10_000;

/** Answers each message `{ id, op, ...fields }` with `{ id, result }` or `{ id, error }`. */
function drive(startSystem) {
  let system;
  const ops = {
    async start(options) {
      system = await startSystem(options);
      const { versions, tasks = {}, lists = {} } = system;
      return { versions, node: process.versions.node, tasks: Object.keys(tasks), ways: Object.keys(lists) };
    },
    tasks: ({ task, ...size }) => runTasks(system.tasks[task], size),
    list: ({ way, ...size }) => runList(system.lists[way], size),
    stop: () => system?.stop?.(),
  };
  const answer = async ({ id, op, ...fields }) => {
    const reply = await Promise.resolve(fields)
      .then(ops[op])
      .then(
        (result) => ({ id, result }),
        (error) => ({ id, error: inspect(error) }),
      );
    if (process.connected) process.send(reply);
  };
  const abandon = async () => {
    await Promise.race([answer({ op: 'stop' }), delay(STOP_TIMEOUT)]);
    killDescendants(process.pid);
    process.exit(1);
  };
  process.on('message', (message) => void answer(message));
  process.on('disconnect', () => void abandon());
  // Ctrl-C ends the benchmark, which disconnects this process.
  process.on('SIGINT', () => undefined);
}

/** Runs `count` tasks, `atOnce` at a time. Returns the seconds for all, and the ms of each. */
async function runTasks(task, { count, atOnce }) {
  const began = performance.now();
  const times = await mapConcurrently(Array.from({ length: count }), atOnce, async () => {
    const started = performance.now();
    check('The output of a task', await task(randomUUID(), PAYLOAD), PAYLOAD);
    return performance.now() - started;
  });
  return { seconds: (performance.now() - began) / 1000, times };
}

/** Returns the seconds from handing over the rows until the client has all outputs. */
async function runList(list, { model, count, atOnce }) {
  const rows = rowsOf(count);
  const began = performance.now();
  const outputs = await list({ id: randomUUID(), model, rows, atOnce });
  const seconds = (performance.now() - began) / 1000;
  for (const [at, { text }] of rows.entries()) check(`The output of row ${at}`, outputs[at], answerTo(text));
  return { seconds };
}

function check(what, actual, expected) {
  const show = (value) => inspect(value, { maxStringLength: 200 });
  if (actual !== expected) throw new Error(`${what} is ${show(actual)}, expected ${show(expected)}`);
}

module.exports = { drive };
