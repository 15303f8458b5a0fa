// Runs `cadre chat` against a real server, with its input from a pipe.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { ROOT, jsonLines } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';

let cli: CliStage;
let model: ScriptedModel;

beforeAll(async () => {
  model = await ScriptedModel.start(
    ({ messages }) => {
      const last = messages.at(-1);
      if (last?.text.startsWith('Book'))
        return {
          kind: 'answer',
          toolCalls: [{ name: 'book', input: { next: last.text.split(' ').at(-1) } }],
        };
      const next = /booked, now (\w+)/.exec(last?.text ?? '')?.[1];
      if (next !== undefined) return { kind: 'answer', toolCalls: [{ name: next, input: {} }] };
      if (last?.role === 'tool') return last.text.includes('refused') ? 'No refund.' : 'Refunded.';
      if (last?.text.includes('refund'))
        return { kind: 'answer', toolCalls: [{ name: 'refund', input: { usd: 40 } }] };
      if (last?.text === 'Study') return { kind: 'answer', toolCalls: [{ name: 'study', input: {} }] };
      if (last?.text.includes('break')) return { kind: 'error', status: 400 };
      return `Answer ${messages.filter(({ role }) => role === 'user').length}\u001b[2J`;
    },
    { strict: true },
  );
  cli = await CliStage.start();
  cli.folder.write(
    'cadre.config.js',
    `const { ApplicationFailure, defineTeam, modelAgent } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const refund = { description: 'Refunds', input: z.object({ usd: z.number() }), approval: true, run: () => 'paid' };
const refuse = () => Promise.reject(ApplicationFailure.nonRetryable('The service is down'));
const book = { description: 'Books', input: z.object({ next: z.string() }), run: ({ next }) => 'booked, now ' + next, compensate: refuse };
const fail = { description: 'Fails', input: z.object({}), effect: 'read', run: refuse };
const linger = { ...fail, run: (_input, { signal }) => require('node:events').once(signal, 'abort') };
const study = modelAgent({ name: 'study', description: 'studies', model: 'compatible/scripted', instructions: 'Read.', input: z.object({}) });
const quoter = modelAgent({ name: 'quoter', description: 'quotes', model: 'compatible/scripted', instructions: 'Help.', input: z.string(), prompt: (text) => 'Quote: ' + text });
module.exports = defineTeam({
  agents: [modelAgent({ name: 'clerk', description: 'helps', model: 'compatible/scripted', instructions: 'Help.', tools: { refund, book, fail, linger }, agents: [{ agent: study, background: true }] }), quoter],
});`,
  );
  await cli.start(['worker'], { CADRE_MODEL_URL: model.url }).says(/worker ready/);
});

afterAll(async () => {
  await cli.close();
  await model.close();
});

function chat(input: string, flags = '') {
  cli.folder.write('input.txt', input);
  return cli.shell(`$CADRE chat clerk --no-worker ${flags} < input.txt`);
}

test('each line is a turn, and a failed turn does not end the chat', async () => {
  const { code, stdout } = await chat('Hello\r\n\nPlease break\nAgain');
  expect(stdout).toMatch(/^> Hello\nAnswer 1\[2J\n\n> Please break\n.*400.*^> Again\nAnswer 3/ms);
  expect(code).toBe(1);
});

test('piped input may be in UTF-16, and is refused in an older encoding', async () => {
  const text = 'Grüße für £40';
  const pipe = (bytes: Buffer, command: string) => {
    writeFileSync(join(cli.folder.path, 'saved.txt'), bytes);
    return cli.shell(`$CADRE ${command} < saved.txt`);
  };
  const command = 'chat clerk --no-worker';
  expect((await pipe(Buffer.from(`\ufeff${text}\r\n`, 'utf16le'), command)).stdout).toContain(
    `> ${text}\nAnswer 1`,
  );
  expect(await pipe(Buffer.from(`${text}\r\n`, 'latin1'), command)).toMatchObject({
    code: 2,
    stdout: expect.stringMatching(/^(?!.*Answer).*standard input.*UTF-8/s) as string,
  });
  const messages = JSON.stringify([{ id: 'u', role: 'user', parts: [{ type: 'text', text }] }]);
  await pipe(Buffer.from(`\ufeff${messages}`, 'utf16le'), 'thread saved --append - --owner ida');
  expect((await cli.run(['list', '--owner', 'ida'])).stdout).toContain(text);
});

test('an approval stays open when the input ends, and `--thread` continues with it', async () => {
  const left = await chat('A refund, please\n', '--thread lamp');
  expect(left.stdout).toMatch(/· refund {"usd":40}.*May the tool refund run.*add --thread lamp/s);
  expect(left.code).toBe(130);
  const { code, stdout, stderr } = await chat('perhaps\nYes\n', '--thread lamp --json');
  expect(stderr).toContain('> A refund, please');
  expect(jsonLines(stdout).at(-1)).toMatchObject({ status: 'completed', answer: 'Refunded.' });
  expect(code).toBe(0);
});

test('a notice appears while the chat waits for input', async () => {
  const typing = 'echo Study; until grep -qs "Answer 2" shown.txt; do sleep 0.1; done; echo Thanks';
  const { stdout } = await cli.shell(`(${typing}) | $CADRE chat clerk --no-worker | tee shown.txt`);
  expect(stdout).toMatch(/job {2}study completed \(job-.*\nAnswer 2.*\n\n> Thanks\nAnswer 3/);
});

test.each([
  ['running', 'linger', 'linger {}', 'cancelled', 0],
  ['failed', 'fail', 'waitsFor.:.operator', 'failed', 1],
])(
  'the chat continues after Ctrl-C in a %s turn whose compensation fails',
  async (_name, tool, cue, status, exitCode) => {
    // Only a terminal turns the byte 3 into Ctrl-C.
    cli.folder.write('terminal.cjs', 'process.stdin.isTTY = process.stderr.isTTY = true;');
    const typing = `echo Book and ${tool}; until grep -qs '${cue}' ${tool}.out ${tool}.err; do sleep 0.1; done; printf '\\003Thanks\\n'`;
    const command = `NODE_OPTIONS='--require ./terminal.cjs' $CADRE chat clerk --no-worker --json`;
    const { code, stdout } = await cli.shell(`(${typing}) | ${command} 2> ${tool}.err | tee ${tool}.out`);
    expect(jsonLines(stdout)).toContainEqual(expect.objectContaining({ status, undo: 'running' }));
    expect(jsonLines(stdout).at(-1)).toMatchObject({ status: 'completed' });
    expect(code).toBe(exitCode);
  },
);

test('an unknown agent is refused with the names of the others', async () => {
  const { code, stdout } = await cli.run(['chat', 'clark']);
  expect(stdout).toMatch(/one of .*clerk.*got "clark"/);
  expect(code).not.toBe(0);
});

test('`--undo` takes `all` or no value, also before the agent', async () => {
  await chat('Hello\nThanks\n', '--thread edited');
  const flags = '--thread edited --replaces last';
  expect((await chat('Hi\n', `${flags} --undo all`)).code).toBe(0);
  expect((await cli.shell(`$CADRE chat --undo clerk --no-worker ${flags} < input.txt`)).code).toBe(0);
  expect((await chat('Hi\n', `${flags} --undo both`)).stdout).toMatch(/--undo to be `all`.*got "both"/);
  expect((await cli.run(['chat', '--undo'])).stderr).toContain("missing required argument 'agent'");
});

test('`cadre thread` imports messages, and sets the title that `cadre list` shows', async () => {
  cli.folder.write(
    'old.json',
    JSON.stringify([{ id: 'u', role: 'user', parts: [{ type: 'text', text: 'Hi' }] }]),
  );
  const { stdout } = await cli.shell(
    '$CADRE thread old --append - --title Lamps --owner eve --json < old.json',
  );
  expect(jsonLines(stdout)).toEqual([{ thread: 'old', added: 1, title: 'Lamps' }]);
  expect((await cli.shell('$CADRE list --owner eve')).stdout).toMatch(/TITLE.*\n.*old .* Lamps +Hi/);
  await cli.run(['thread', 'new', '--append', 'old.json', '--owner', 'eve']);
  const page = await cli.run(['list', '--owner', 'eve', '--before', 'new', '--json']);
  expect(jsonLines(page.stdout)).toMatchObject([{ id: 'old' }]);
});

test('the commands for threads check --tenant', async () => {
  const messages = [{ id: 'u', role: 'user', parts: [{ type: 'text', text: 'Hi' }] }];
  cli.folder.write('kim.json', JSON.stringify(messages));
  for (const tenant of ['acme', 'globex'])
    await cli.run(['thread', tenant, '--append', 'kim.json', '--owner', 'kim', '--tenant', tenant]);
  const list = (...flags: string[]) => cli.run(['list', '--owner', 'kim', '--json', ...flags]);
  expect(jsonLines((await list('--tenant', 'acme')).stdout)).toMatchObject([{ id: 'acme' }]);
  expect(jsonLines((await list('--all-tenants')).stdout)).toHaveLength(2);
  expect(JSON.stringify(await list())).toContain('several tenants');
  const others = ['thread', 'delete'].map((command) => cli.run([command, 'acme', '--tenant', 'globex']));
  for (const ended of await Promise.all([...others, chat('Hi', '--thread acme --tenant globex')]))
    expect(JSON.stringify(ended)).toContain('has another tenant');
});

test('`cadre thread --as-new` passes the imported messages through `prompt`', async () => {
  cli.folder.write(
    'quoted.json',
    JSON.stringify([{ id: 'u', role: 'user', parts: [{ type: 'text', text: 'Hi' }] }]),
  );
  await cli.run(['thread', 'quoted', '--append', 'quoted.json', '--as-new']);
  await cli.shell('echo Thanks | $CADRE chat quoter --no-worker --thread quoted');
  expect(model.calls.at(-1)?.request.messages[0]?.text).toBe('Quote: Hi');
});

test('`cadre thread` without options lists the jobs', async () => {
  const { stdout } = await cli.shell('$CADRE thread idle --json');
  expect(jsonLines(stdout)).toEqual([{ thread: 'idle', jobs: [] }]);
});
