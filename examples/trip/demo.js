// Runs the README's team with a scripted model and a local booking service. Kills the worker while it books the
// hotel. The car is sold out, so the task undoes its bookings. Run it with `npm run demo:trip`.
// In a terminal, it also serves the workbench until Ctrl-C.
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { createServer } = require('node:http');
const { join } = require('node:path');
const { createInterface } = require('node:readline');
const { json } = require('node:stream/consumers');
const { ScriptedModel } = require('cadre/testing');

const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');
const CONFIG = ['--config', join(__dirname, 'cadre.config.ts')];
const children = [];

function cadre(args, stdio) {
  const child = spawn(process.execPath, [CLI, ...args], { stdio: ['ignore', ...stdio] });
  children.push(child);
  return child;
}

/** Starts a server or a worker. Resolves when it is ready, with the JSON that it prints then. */
async function start(...args) {
  const child = cadre([...args, '--json'], ['pipe', 'ignore']);
  for await (const line of createInterface(child.stdout)) {
    const ready = JSON.parse(line);
    if (ready.error !== undefined) throw new Error(ready.error.message);
    return { child, ...ready };
  }
  throw new Error(`cadre ${args[0]} ended before it was ready. Run it to see why.`);
}

/** Starts the booking service. It waits for `onBooked` before it confirms a new booking. */
async function startService(bookings, onBooked) {
  const answer = async (request, response) => {
    if (request.method === 'DELETE') return response.end(String(bookings.delete(request.url)));
    const { what, city } = await json(request);
    if (what === 'car') return response.writeHead(409).end(`${city} has no cars`);
    const isNew = !bookings.has(request.url);
    bookings.set(request.url, what);
    if (isNew) await onBooked(what);
    return response.end(`booked: ${what} in ${city}`);
  };
  const server = createServer((request, response) => void answer(request, response));
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${server.address().port}`;
}

/** Starts the workbench. Returns an id for the task, and the line with its link. */
async function startWorkbench() {
  const id = `trip-${Date.now().toString(36)}`;
  const link = new URL((await start('ui', ...CONFIG)).url);
  link.pathname = `/tasks/${id}`;
  return { id, line: `Open it in the workbench: ${link.href}` };
}

function waitForInterrupt() {
  return new Promise((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, resolve);
  });
}

async function main() {
  const model = await ScriptedModel.start(
    ({ turn }) => ({
      kind: 'answer',
      toolCalls: [{ name: ['flight', 'hotel', 'car'][turn - 1], input: { city: 'Venice' } }],
    }),
    { strict: true },
  );
  const bookings = new Map();
  let made = 0;
  let worker;
  let workbench;
  const service = await startService(bookings, async (what) => {
    made += 1;
    if (made === 1 && workbench) console.log(`  ${workbench.line}`);
    // Later bookings come from the workbench.
    if (what !== 'hotel' || made > 2) return;
    worker.child.kill('SIGKILL');
    console.log('        (the demo kills the worker, and starts another one)');
    worker = await start('worker', ...CONFIG);
  });
  try {
    const { address } = await start('server');
    const provider = { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any' };
    Object.assign(process.env, provider, { TEMPORAL_ADDRESS: address, TRAVEL_API: service });
    worker = await start('worker', ...CONFIG);
    if (process.stdout.isTTY) workbench = await startWorkbench();
    const id = workbench ? ['--id', workbench.id] : [];
    const run = cadre(
      ['run', 'trip', '--city', 'Venice', '--no-worker', ...id, ...CONFIG],
      ['inherit', 'inherit'],
    );
    await once(run, 'exit');
    console.log(
      `\nModel calls: ${model.calls.length}. Bookings made: ${made}. Bookings left: ${bookings.size}.`,
    );
    const hint =
      workbench?.line ?? 'To inspect such a trip, run: npm start -- log examples/trip/history.json';
    console.log(`The failure of the car is intended. ${hint}`);
    process.exitCode = model.calls.length === 3 && made === 2 && bookings.size === 0 ? 0 : 1;
    if (workbench) {
      const interrupted = waitForInterrupt();
      console.log('Press Ctrl-C to stop.');
      await interrupted;
    }
  } finally {
    // Ctrl-C also reaches the children. SIGTERM would then cut their shutdown short.
    for (const child of children) child.kill(workbench ? 'SIGHUP' : 'SIGTERM');
    await model.close();
  }
}

main().catch((error) => {
  console.error(error.message);
  process.exitCode = 1;
});
