// One worker with traces, metrics and JSON logs.
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { ScriptedModel } from '../../../src/testing';
import { step } from '../../support/agents';
import { type CliProcess, jsonLines, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { OtlpReceiver } from '../../support/otlp-receiver';
import {
  MODEL,
  SECRET,
  inCallerSpan,
  metric,
  metricsUrl,
  modelEnvironment,
  startModel,
  writeTeam,
} from './team';

let stage: CliStage;
let client: CadreClient;
let receiver: OtlpReceiver;
let model: ScriptedModel;
let worker: CliProcess;
let url: string;

beforeAll(async () => {
  [stage, receiver, model] = await Promise.all([CliStage.start(), OtlpReceiver.start(), startModel()]);
  writeTeam(stage.folder);
  worker = stage.start(['worker', '--metrics', '127.0.0.1:0'], {
    ...modelEnvironment(model),
    OTEL_EXPORTER_OTLP_ENDPOINT: receiver.url,
    OTEL_EXPORTER_OTLP_HEADERS: 'x-team=shop',
    OTEL_SERVICE_NAME: 'shop',
    OTEL_BSP_SCHEDULE_DELAY: '20',
    LOG_FORMAT: 'json',
  });
  url = await metricsUrl(worker);
  client = await stage.client();
}, 120_000);

afterAll(async () => {
  await stage.close();
  await Promise.all([receiver.close(), model.close()]);
});

/** Waits until the trace has the spans `expected`, apart from decisions of the leader. Exports have no order. */
async function expectTrace(traceId: string, expected: readonly string[]): Promise<void> {
  const paths = (): string[] =>
    receiver.paths(traceId).filter((path) => !/> (plan|assign|aggregate)$/.test(path));
  const sorted = [...expected].sort();
  await until(() => paths().join() === sorted.join()).catch(() => undefined);
  expect(paths()).toEqual(sorted);
}

describe('metrics', () => {
  test("one port serves health, readiness and Temporal's metrics", async () => {
    const statusOf = async (path: string, method = 'GET'): Promise<number> =>
      (await fetch(url + path, { method })).status;
    expect(await statusOf('/healthz')).toBe(200);
    await until(async () => (await statusOf('/readyz')) === 200);
    expect([await statusOf('/other'), await statusOf('/metrics', 'POST')]).toEqual([404, 405]);
    await until(async () => (await metric(url, 'temporal_worker_task_slots_available')) > 0);
  });

  test('a compensation that has failed for good is counted', async () => {
    const failed = (): Promise<number> => metric(url, 'cadre_compensations_failed_total', { agent: 'stuck' });
    expect(await failed()).toBe(0);
    await client.start('trap', 'x');
    await until(async () => (await failed()) > 0);
  });

  test('an open breaker has the value 1', async () => {
    const task = await client.start({ goal: 'call', plan: { steps: [step('call', 'down')] } });
    await expect(task.result()).rejects.toThrow('Down');
    await until(async () => (await metric(url, 'cadre_breaker_open', { breaker: 'provider' })) === 1);
  });
});

describe('traces', () => {
  test("a retry continues the caller's trace, and its replayed calls are not counted again", async () => {
    const read = (): Promise<number[]> =>
      Promise.all([
        metric(url, 'cadre_model_tokens_total'),
        metric(url, 'cadre_model_cost_microusd_total', { agent: 'helper' }),
        metric(url, 'cadre_tool_calls_total', { tool: 'lookup' }),
        metric(url, 'cadre_step_attempts_total', { agent: 'helper', outcome: 'failed' }),
      ]);
    const before = await read();
    const traceId = await inCallerSpan(() =>
      client.start('support', { text: `flaky ${SECRET}` }, { id: 'retried' }),
    );
    await client.task('retried').result();
    const agent = '? > invoke_workflow support > invoke_agent helper';
    const chat = `${agent} > chat ${MODEL}`;
    await expectTrace(traceId, [
      '? > invoke_workflow support',
      agent,
      agent,
      chat,
      chat,
      chat,
      `${agent} > execute_tool lookup`,
    ]);
    const chats = receiver.spans.filter((span) => span.traceId === traceId && span.name.startsWith('chat'));
    expect(chats.filter(({ status }) => status.code === 2)).toHaveLength(1);
    expect(chats.find(({ status }) => status.code !== 2)).toMatchObject({
      kind: 3,
      service: 'shop',
      attributes: {
        'gen_ai.operation.name': 'chat',
        'gen_ai.provider.name': 'openai',
        'gen_ai.request.model': MODEL,
        'gen_ai.usage.input_tokens': 1000,
        'gen_ai.usage.cache_read.input_tokens': 200,
        'gen_ai.usage.output_tokens': 100,
      },
    });
    const dollars = chats.reduce((sum, { attributes }) => sum + Number(attributes['cadre.cost.usd'] ?? 0), 0);
    expect(dollars).toBeGreaterThan(0);
    const grown = (await read()).map((value, index) => value - (before[index] ?? 0));
    expect(grown).toEqual([2200, Math.round(dollars * 1e6), 1, 1]);
    expect(receiver.headers[0]).toMatchObject({ 'x-team': 'shop', 'content-type': 'application/x-protobuf' });
    expect(receiver.text).not.toContain(SECRET);
  });

  test('a failed task without a caller is a root span with its compensation, and without the error message', async () => {
    const steps = [step('book', 'book'), step('pay', 'broken', { needs: ['book'], input: SECRET })];
    const task = await client.start({ goal: SECRET, plan: { steps } }, { id: 'failed' });
    await expect(task.result()).rejects.toThrow(SECRET);
    const root = await receiver.taskSpan(task.id);
    expect(root).toMatchObject({
      parentSpanId: '',
      status: { code: 2 },
      attributes: { 'error.type': 'StepFailed' },
    });
    const names = ['invoke_agent book', 'invoke_agent broken', 'compensate book'];
    await expectTrace(root.traceId, [
      'invoke_workflow task',
      ...names.map((name) => `invoke_workflow task > ${name}`),
    ]);
    expect(receiver.text).not.toContain(SECRET);
  });

  test('a task that an agent starts is a child of its step', async () => {
    const plan = { steps: [step('outer', 'starter', { input: 1 })] };
    const traceId = await inCallerSpan(async () =>
      (await client.start({ goal: 'parent', plan }, { id: 'parent' })).result(),
    );
    const child = '? > invoke_workflow task > invoke_agent starter > invoke_workflow task';
    await expectTrace(traceId, [
      '? > invoke_workflow task',
      '? > invoke_workflow task > invoke_agent starter',
      child,
      `${child} > invoke_agent echo`,
    ]);
    expect((await receiver.taskSpan('parent-child')).traceId).toBe(traceId);
  });

  test('each turn of a thread continues the trace of its message', async () => {
    const thread = client.thread('order', { agent: 'helper' });
    for (const text of ['first', 'second']) {
      const traceId = await inCallerSpan(async () => (await thread.send(text)).result());
      const agent = '? > invoke_workflow task > invoke_agent helper';
      const chat = `${agent} > chat ${MODEL}`;
      await expectTrace(traceId, [
        '? > invoke_workflow task',
        agent,
        chat,
        chat,
        `${agent} > execute_tool lookup`,
      ]);
      const span = receiver.spans.find((one) => one.traceId === traceId && one.name.startsWith('chat'));
      expect(span?.attributes['gen_ai.conversation.id']).toMatch(/^cadre\.thread\./);
    }
  });

  test('rows are children of their batch, and their log entries name the row, the step and the trace', async () => {
    const traceId = await inCallerSpan(async () => {
      const batch = await client.batch({ task: 'greet', rows: [{ n: 1 }, { n: 2 }], id: 'rows' });
      for await (const { kind } of batch) expect(kind).toBe('completed');
    });
    const row = '? > invoke_workflow greet > invoke_workflow greet';
    const agent = `${row} > invoke_agent echo`;
    await expectTrace(traceId, ['? > invoke_workflow greet', row, row, agent, agent]);
    expect(await metric(url, 'cadre_tasks_total', { kind: 'row', outcome: 'completed' })).toBe(2);
    const span = receiver.spans.find(
      ({ name, attributes }) => name.endsWith('echo') && attributes['cadre.task.id'] === 'rows.row-2',
    );
    const line = await worker.says(/^.*"Echoing".*"rows\.row-2".*\n/m);
    expect(jsonLines(line)).toMatchObject([
      {
        level: 'WARN',
        input: { n: 2 },
        task: 'rows.row-2',
        step: span?.attributes['cadre.step.id'],
        trace_id: traceId,
        span_id: span?.spanId,
      },
    ]);
  });

  test("a task has no spans if its caller's trace is not sampled, and a stopping worker exports the rest", async () => {
    const unsampled = await inCallerSpan(async () => (await client.start('greet', {})).result(), 0);
    const sampled = await inCallerSpan(async () => (await client.start('greet', {})).result());
    worker.kill('SIGTERM');
    expect(await worker.ended).toMatchObject({ code: 0 });
    expect(receiver.paths(unsampled)).toEqual([]);
    expect(receiver.paths(sampled)).toContain('? > invoke_workflow greet > invoke_agent echo');
  });
});
