// Runs the README's team with a scripted model and a local booking service. Kills the worker while it books the
// hotel. The car is sold out, so the task undoes its bookings. Run it with `npm run demo:trip`.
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
  const service = await startService(bookings, async (what) => {
    made += 1;
    if (what !== 'hotel') return;
    worker.child.kill('SIGKILL');
    console.log('        (the demo kills the worker, and starts another one)');
    worker = await start('worker', ...CONFIG);
  });
  try {
    const { address } = await start('server');
    const provider = { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any' };
    Object.assign(process.env, provider, { TEMPORAL_ADDRESS: address, TRAVEL_API: service });
    worker = await start('worker', ...CONFIG);
    const run = cadre(['run', 'trip', '--city', 'Venice', '--no-worker', ...CONFIG], ['inherit', 'inherit']);
    await once(run, 'exit');
    console.log(
      `\nModel calls: ${model.calls.length}. Bookings made: ${made}. Bookings left: ${bookings.size}.`,
    );
    console.log(
      'The failure of the car is intended. To inspect such a trip, run: npm start -- log examples/trip/history.json',
    );
    process.exitCode = model.calls.length === 3 && made === 2 && bookings.size === 0 ? 0 : 1;
  } finally {
    for (const child of children) child.kill('SIGTERM');
    await model.close();
  }
}

main().catch((error) => {
  console.error(error.message);
  process.exitCode = 1;
});
