// Rehearsals that are interrupted, fail or are refused.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { listRuns } from '../../../../src/client/workflow-runs';
import { ROOT, until } from '../../../support/cli';
import { storedText } from '../../../support/encryption';
import {
  artifacts,
  client,
  environment,
  folder,
  hooks,
  model,
  readHistories,
  readReport,
  rehearse,
  start,
  useRecordedChats,
} from './stage';

useRecordedChats();

test('a killed rehearsal repeats only the call that was open', async () => {
  const line = '--since 3d --at-once 1 --budget money=5';
  const killed = start(line);
  hooks.beforeAnswer = async () => model.calls.length === 3 && (killed.kill('SIGKILL'), killed.ended);
  await killed.ended;
  const report = await rehearse(line);
  expect([report, model.calls.length]).toMatchObject([{ code: 0, compared: 6 }, 7]);
  expect(await readHistories(report.id)).not.toContain('order-');
});

test('Ctrl-C gives a partial report, whose answers another prompt does not reuse', async () => {
  const line = '--since 4d --at-once 1 --budget money=5';
  const stopped = start(line);
  hooks.beforeAnswer = async () =>
    model.calls.length === 1 && (stopped.kill('SIGINT'), until(() => stopped.stderr.includes('Stopping')));
  const first = await readReport(stopped);
  expect(first).toMatchObject({ code: 130, passed: false, compared: 1, changed: 1 });
  expect(await readHistories(first.id)).not.toContain('order-');
  expect(await rehearse(`${line},calls=2`)).toMatchObject({ id: first.id, compared: 2, failed: [] });
  expect(await readHistories(first.id)).not.toContain('order-');
  folder.write('prompt', 'Careful.');
  expect(await rehearse(line)).toMatchObject({ code: 0, compared: 6, changed: 0 });
});

test('failed calls do not pass, and their messages stay out of the batch', async () => {
  folder.write('prompt', 'Broken.');
  const report = await rehearse('--since 5d --budget money=5');
  expect(report).toMatchObject({
    code: 1,
    compared: 4,
    failed: [{ summary: expect.stringContaining('bad order-b') }],
  });
  expect(storedText(join(artifacts, 'batches'))).not.toContain('order-b');
});

test('the client rehearses one call, and refuses or fails what it cannot compare', async () => {
  const [turn] = await listRuns(client.temporal, 'cadre', 'WorkflowType = "task"');
  const budget = { money: 1 };
  const cases = [
    { budget, only: { id: turn?.id, step: 'answer', call: 1 }, instructions: 'Careful.' },
    { budget, agent: 'grader', maxChanged: 0 },
    { budget },
    { since: '1d' },
    { budget, since: '1d', scorer: { judge: 'support' } },
    { budget, since: '1d', model: 'openai/unheard-of' },
  ];
  const program = `require(${JSON.stringify(join(ROOT, 'dist', 'client'))}).CadreClient.connect().then(async (client) => {
    const results = [], team = require('./cadre.config.cjs');
    for (const one of ${JSON.stringify(cases)}) results.push(await client.rehearse({ team, ...one }).catch(String));
    console.log(JSON.stringify(results));
    await client.close();
  })`;
  const env = { ...environment, CADRE_DATA: join(folder.path, 'data') };
  const { stdout } = await promisify(execFile)(process.execPath, [folder.write('program.cjs', program)], {
    cwd: folder.path,
    env,
  });
  expect(JSON.parse(stdout)).toMatchObject([
    { passed: true, answers: { rehearsed: { toolCalls: [{ input: { dollars: 40 } }] } } },
    { passed: false, calls: 0 },
    ...['a selection', 'needs a budget', 'runs no tools', 'no price'].map((text): unknown =>
      expect.stringContaining(text),
    ),
  ]);
  expect(model.calls).toHaveLength(1);
});
