// A lead and two coders fix a project with failing tests, with a scripted model. The demo kills their worker, and one
// with another folder continues. A second task fails in its last step. Run it with `npm run demo:code`.
const { spawn, spawnSync } = require('node:child_process');
const { once } = require('node:events');
const { cpSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { createInterface } = require('node:readline');
const { bubblewrap } = require('cadre');
const { ScriptedModel } = require('cadre/testing');
const { findSpeaker, listAnswers } = require('./script');

const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');
const CONFIG = ['--config', join(__dirname, 'cadre.config.ts')];
const ROOT = mkdtempSync(join(tmpdir(), 'cadre-code-'));
const REMOTE = join(ROOT, 'remote.git');
const children = [];

function check(holds, claim) {
  console.log(`${holds ? '✓' : '✗'} ${claim}`);
  if (!holds) process.exitCode = 1;
}

/** Returns the output of a program, and throws if it fails. */
function run(program, args, options) {
  const { status, error, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8', ...options });
  if (status !== 0) throw new Error(`${program} ${args.join(' ')} failed: ${error?.message ?? stderr}`);
  return stdout;
}

const git = (cwd, ...args) => run('git', args, { cwd }).trim();
const passesTests = (cwd) => spawnSync(process.execPath, ['--test'], { cwd }).status === 0;
const listBranches = () => git(REMOTE, 'branch', '--format=%(refname:short)').split('\n');
const listSandboxes = (name) =>
  readdirSync(join(ROOT, name)).filter((one) => one.startsWith('cadre-sandbox-'));

function cadre(args, stdio, variables) {
  const env = { ...process.env, ...variables };
  const child = spawn(process.execPath, [CLI, ...args], { env, stdio: ['ignore', ...stdio] });
  children.push(Object.assign(child, { ended: once(child, 'exit') }));
  return child;
}

/** Starts a server or a worker. Resolves when it is ready, with the JSON that it prints then. */
async function start(args, variables) {
  const child = cadre([...args, '--json'], ['pipe', 'ignore'], variables);
  for await (const line of createInterface(child.stdout)) {
    const ready = JSON.parse(line);
    if (ready.error !== undefined) throw new Error(ready.error.message);
    return { child, ...ready };
  }
  throw new Error(`cadre ${args[0]} ended before it was ready. Run it to see why.`);
}

/** Starts a worker whose sandboxes are in the folder `name`. */
function startWorker(name) {
  mkdirSync(join(ROOT, name));
  return start(['worker', ...CONFIG], { TMPDIR: join(ROOT, name) });
}

/** Returns true if bubblewrap can run here, and says which sandbox the demo uses. */
async function chooseSandbox() {
  try {
    await (await bubblewrap()({ signal: new AbortController().signal })).close();
    console.log('The agents run `node --test` in bubblewrap.');
    return true;
  } catch (error) {
    console.log(`${error.message}.\nThe agents use the simulated shell instead, which cannot run the tests.`);
    process.env.SIMULATED_SHELL = '1';
    return false;
  }
}

function createRemote() {
  const [name, email] = ['Demo', 'demo@example.com'];
  Object.assign(process.env, {
    GIT_CONFIG_GLOBAL: '/dev/null',
    GIT_AUTHOR_NAME: name,
    GIT_AUTHOR_EMAIL: email,
    GIT_COMMITTER_NAME: name,
    GIT_COMMITTER_EMAIL: email,
    GIT_REMOTE: REMOTE,
  });
  const source = join(ROOT, 'source');
  cpSync(join(__dirname, 'shop'), source, { recursive: true });
  git(source, 'init', '--initial-branch=main');
  git(source, 'add', '--all');
  git(source, 'commit', '--message', 'Add the cart');
  git(ROOT, 'clone', '--bare', source, REMOTE);
}

/** Runs the task on a new clone. */
async function runTask(reviewer) {
  const [id, repo] = [`fix-${reviewer}-${Date.now()}`, join(ROOT, reviewer)];
  git(ROOT, 'clone', REMOTE, repo);
  check(!passesTests(repo), 'The tests of the project fail.');
  console.log(`\n$ cadre run fix --repo ./shop --reviewer ${reviewer}`);
  const args = ['run', 'fix', '--repo', repo, '--reviewer', reviewer, '--id', id, '--no-worker', ...CONFIG];
  const [code] = await cadre(args, ['inherit', 'inherit']).ended;
  console.log();
  check(git(repo, 'status', '--porcelain', '--ignored') === '', 'Your folder is unchanged.');
  return { id, repo, isDone: code === 0 };
}

/** Returns a function that holds each coder's request after its fix. When both wait, it replaces the worker. */
function killAfterFixes(worker) {
  let [waiting, release] = [0];
  const replaced = new Promise((resolve) => (release = resolve));
  return async (speaker, turn) => {
    if (speaker === 'lead' || turn !== 2) return;
    if ((waiting += 1) === 2) {
      worker.child.kill('SIGKILL');
      await worker.child.ended;
      rmSync(join(ROOT, 'first'), { recursive: true });
      console.log('        (the demo kills the worker, deletes its folder, and starts another one)');
      release(startWorker('second'));
    }
    await replaced;
  };
}

function checkCrash({ calls }, hasNode) {
  const readResults = (speaker) =>
    calls
      .findLast(({ request }) => findSpeaker(request) === speaker)
      .request.messages.flatMap(({ role, text }) => (role === 'tool' ? [text] : []));
  const [subtotal, shipping, lead] = ['subtotal', 'shipping', 'lead'].map(readResults);
  const [first, second] = hasNode
    ? [/Exit code 0[^]*# pass 1/, /Exit code 0[^]*# pass 1/]
    : [/quantity/, />=/];
  check(
    first.test(subtotal[1]) && second.test(shipping[1]) && subtotal[1].includes('new sandbox'),
    'Each coder found its fix in a new sandbox on the second worker.',
  );
  check((hasNode ? /# pass 2/ : /quantity[^]*>=/).test(lead.at(-1)), 'The lead got both fixes of cart.js.');
  check(calls.length === 12, `${calls.length} model calls: 10, and the 2 that the kill interrupted.`);
}

function checkPatch({ id, repo }) {
  console.log('\n$ cadre files ID --patch | git apply');
  const patch = run(process.execPath, [CLI, 'files', id, '--patch', ...CONFIG]);
  console.log(patch);
  run('git', ['apply'], { cwd: repo, input: patch });
  check(passesTests(repo), 'The patch applies, and the tests pass.');
  const notes = ['subtotal', 'shipping'].map((bug) =>
    readFileSync(join(repo, 'changes', `${bug}.md`), 'utf8'),
  );
  check(notes.join('') === 'Fixed subtotal\nFixed shipping\n', 'No line was appended twice.');
  git(repo, 'add', '--all');
  const [branch] = listBranches();
  check(
    git(REMOTE, 'rev-parse', `${branch}^{tree}`) === git(repo, 'write-tree'),
    `${branch} has the same files.`,
  );
}

async function main(model) {
  const hasNode = await chooseSandbox();
  createRemote();
  const provider = { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any' };
  Object.assign(process.env, provider, { CADRE_DATA: join(ROOT, 'data') });
  process.env.TEMPORAL_ADDRESS = (await start(['server'])).address;
  const [answers, hold] = [listAnswers(hasNode), killAfterFixes(await startWorker('first'))];
  model.becomes(async (request) => {
    const speaker = findSpeaker(request);
    await hold(speaker, request.turn);
    const answer = answers[speaker][request.turn - 1];
    return Array.isArray(answer) ? { kind: 'answer', toolCalls: answer } : answer;
  });

  const task = await runTask('ada');
  if (!task.isDone) throw new Error('The first task failed.');
  checkCrash(model, hasNode);
  checkPatch(task);

  console.log('\nThe second task names a reviewer who does not exist.');
  const before = listBranches().join();
  const commits = () =>
    git(REMOTE, 'cat-file', '--batch-all-objects', '--batch-check').match(/ commit /g).length;
  const pushed = commits();
  const { isDone } = await runTask('bob');
  check(!isDone, 'The task failed.');
  check(commits() > pushed && listBranches().join() === before, 'Its branch was pushed, and deleted again.');
  check(listSandboxes('second').length === 0, 'No sandbox is left on the worker.');
}

async function cleanUp(model) {
  for (const child of children.toReversed()) {
    child.kill('SIGTERM');
    await child.ended;
  }
  await model.close();
  rmSync(ROOT, { recursive: true, force: true });
}

void ScriptedModel.start(() => 'No script yet', { strict: true }).then((model) =>
  main(model)
    .catch((error) => check(false, error.message))
    .then(() => cleanUp(model)),
);
