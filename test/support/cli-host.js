/**
 * Runs `cadre` commands in one process, because starting Node.js and loading the CLI takes longer than most
 * commands.
 *
 * Each command runs the real `dist/cli/main.js` and has its own `process`: arguments, environment, output,
 * signals and exit code. The parent sends `{ id, args, env }` to start a command, and `{ id, signal }` to
 * send a signal. It receives `{ id, stream, text }` for output, and finally `{ id, code }`. It receives
 * `{ id, needsProcess: true }` if the command would run a worker, because other processes check by process id
 * whether a worker still runs.
 */
const { AsyncLocalStorage } = require('node:async_hooks');
const { EventEmitter } = require('node:events');
const Module = require('node:module');
const { join, sep } = require('node:path');
const { Writable } = require('node:stream');

const ROOT = join(__dirname, '..', '..');
const MAIN = join(ROOT, 'dist', 'cli', 'main.js');
const WORKER = join(ROOT, 'dist', 'cli-kit', 'with-worker-here.js');
const KEPT = [join(ROOT, 'dist') + sep, join(ROOT, 'node_modules') + sep];

const real = process;
/** Values that replace properties of `process` for the running command. */
const own = new AsyncLocalStorage();
/** Signal handlers of each running command, by its id. */
const signals = new Map();

function ownProcess({ id, args, env }) {
  const handlers = new EventEmitter();
  signals.set(id, handlers);
  const end = (result) => {
    if (signals.delete(id)) real.send({ id, ...result });
  };
  const stream = (name) =>
    new Writable({
      decodeStrings: false,
      write(text, _encoding, written) {
        if (signals.has(id))
          real.send({ id, stream: name, text: String(text) }, undefined, undefined, written);
        else written();
      },
    });
  const properties = {
    argv: [real.execPath, MAIN, ...args],
    env,
    exitCode: undefined,
    stdout: stream('stdout'),
    stderr: stream('stderr'),
    on: (name, handler) => (name.startsWith('SIG') ? handlers : real).on(name, handler),
    off: (name, handler) => (name.startsWith('SIG') ? handlers : real).off(name, handler),
    exit: (code = properties.exitCode ?? 0) => end({ code }),
    needProcess: () => end({ needsProcess: true }),
  };
  return properties;
}

globalThis.process = new Proxy(real, {
  get(target, name) {
    const properties = own.getStore();
    return properties !== undefined && Object.hasOwn(properties, name)
      ? properties[name]
      : Reflect.get(target, name, target);
  },
  set(target, name, value) {
    const properties = own.getStore();
    const has = properties !== undefined && Object.hasOwn(properties, name);
    return Reflect.set(has ? properties : target, name, value);
  },
});

const load = Module._load;
Module._load = (name, ...rest) => (/^(node:)?process$/.test(name) ? process : load(name, ...rest));

// Commander is an ES module, whose imports do not pass through `Module._load`.
const hooks = Module.registerHooks({
  resolve: (name, context, next) =>
    name === 'node:process'
      ? { url: 'data:text/javascript,export default process', shortCircuit: true }
      : next(name, context),
});
// oxlint-disable-next-line import/no-unassigned-import -- The module must load while the hook is registered.
require('commander');
hooks.deregister();

// Replaces the module that runs a worker. The command loads it before it starts anything.
require.cache[WORKER] = Object.assign(new Module(WORKER), {
  filename: WORKER,
  loaded: true,
  exports: {
    withWorkerHere() {
      own.getStore().needProcess();
      return new Promise(() => undefined);
    },
  },
});

/** Clears the module cache, so that a command reads the current configuration and `main.js` runs again. */
function forgetLoaded() {
  for (const file of Object.keys(require.cache)) {
    if (file === MAIN || !KEPT.some((folder) => file.startsWith(folder))) delete require.cache[file];
  }
}

real.on('message', (message) => {
  if (message.signal !== undefined) {
    const handlers = signals.get(message.id);
    // Without a handler, the signal ends the process.
    if (handlers?.emit(message.signal) === false) {
      signals.delete(message.id);
      real.send({ id: message.id, code: null, signal: message.signal });
    }
    return;
  }
  forgetLoaded();
  own.run(ownProcess(message), () => require(MAIN));
});
// The host must not run longer than its test file.
real.on('disconnect', () => real.exit());
