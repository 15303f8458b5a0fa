import { type MetricMeter, noopMetricMeter } from '@temporalio/common';
import type { LogEntry } from '@temporalio/worker';
import { LABEL_VALUES_MAXIMUM, Metrics } from '../../src/activities/telemetry/metrics';
import { readSpanReference, readTraceparent } from '../../src/core/tracing/task-trace';
import { CadreError } from '../../src/core/errors/failures';
import { logLine } from '../../src/workers/telemetry/log-line';
import { metricsAddress } from '../../src/workers/telemetry/metrics-address';
import { capturesContent, exporterKind, rootRatio } from '../../src/workers/telemetry/trace-settings';

const ENDPOINT = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://127.0.0.1:4318' };

test.each([
  [{}, undefined],
  [{ OTEL_SERVICE_NAME: 'shop' }, undefined],
  [ENDPOINT, 'http/protobuf'],
  [{ OTEL_TRACES_EXPORTER: 'otlp' }, 'http/protobuf'],
  [{ OTEL_TRACES_EXPORTER: 'console' }, 'console'],
  [
    { ...ENDPOINT, OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc', OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: 'http/json' },
    'http/json',
  ],
  [{ ...ENDPOINT, OTEL_TRACES_EXPORTER: 'none' }, undefined],
  [{ ...ENDPOINT, OTEL_SDK_DISABLED: 'TRUE' }, undefined],
])('the variables %j select the exporter %s', (env, kind) => {
  const warn = jest.fn();
  expect(exporterKind(env, warn)).toBe(kind);
  expect(warn).not.toHaveBeenCalled();
});

test.each([
  ['OTEL_EXPORTER_OTLP_PROTOCOL', 'grpc'],
  ['OTEL_TRACES_EXPORTER', 'zipkin'],
])('%s=%s exports nothing and causes a warning', (name, value) => {
  const warn = jest.fn();
  expect(exporterKind({ ...ENDPOINT, [name]: value }, warn)).toBeUndefined();
  expect(warn.mock.calls).toEqual([[expect.stringMatching(`${name}.*got "${value}"`)]]);
});

test('content and sampling follow their variables', () => {
  const capture = (value: string): boolean =>
    capturesContent({ OTEL_INSTRUMENTATION_GENAI_CAPTURE_MESSAGE_CONTENT: value });
  expect(['', 'false', 'NO_CONTENT', 'true', 'SPAN_ONLY'].map(capture)).toEqual([
    false,
    false,
    false,
    true,
    true,
  ]);
  const ratio = (arg: string): number =>
    rootRatio({ OTEL_TRACES_SAMPLER: 'parentbased_traceidratio', OTEL_TRACES_SAMPLER_ARG: arg });
  expect(['0.25', '0', '', 'half', '2'].map(ratio)).toEqual([0.25, 0, 1, 1, 1]);
});

test('an address is a port with an optional host', () => {
  expect([9464, '127.0.0.1:0', '[::1]:80'].map((given) => metricsAddress(given, '--metrics'))).toEqual([
    { port: 9464 },
    { host: '127.0.0.1', port: 0 },
    { host: '::1', port: 80 },
  ]);
  for (const given of ['', 'host', 65_536, -1, 1.5, true, ':80'])
    expect(() => metricsAddress(given, '--metrics')).toThrow('Expected --metrics as PORT or HOST:PORT');
});

test('an invalid trace context is ignored', () => {
  const [traceId, spanId] = ['a'.repeat(32), 'b'.repeat(16)];
  expect(readTraceparent({ traceparent: `00-${traceId}-${spanId}-01` })).toEqual({
    traceId,
    spanId,
    sampled: true,
  });
  expect(readSpanReference({ traceId, spanId, state: 'x'.repeat(513), sampled: 1 })).toEqual({
    traceId,
    spanId,
  });
  for (const value of [
    null,
    'text',
    { traceId },
    { traceId: '0'.repeat(32), spanId },
    { traceId, spanId: 'z'.repeat(16) },
  ])
    expect(readSpanReference(value)).toBeUndefined();
});

test('a label has a limited number of values', () => {
  const tools = new Set<unknown>();
  const meter: MetricMeter = Object.assign(Object.create(noopMetricMeter) as MetricMeter, {
    createCounter: () => ({ add: (_value: number, { tool }: { tool: string }) => tools.add(tool) }),
  });
  const metrics = new Metrics(meter);
  for (let index = 0; index < 1000; index += 1) metrics.toolCalled(`tool-${index}`, 'completed');
  expect(tools.size).toBe(LABEL_VALUES_MAXIMUM + 1);
  expect(tools).toContain('other');
});

describe('a log line', () => {
  const entry = (message: string, meta: Record<string, unknown>): LogEntry => ({
    level: 'INFO',
    message,
    meta,
    timestampNanos: 0n,
  });

  test('in JSON keeps its fixed fields, also with circular attributes', () => {
    const meta: Record<string, unknown> = {
      workflowId: 'order',
      traceId: 'abc',
      level: 3,
      message: 'why',
      taskToken: 't',
    };
    const fixed = {
      time: '1970-01-01T00:00:00.000Z',
      level: 'INFO',
      message: 'a\nb',
      task: 'order',
      trace_id: 'abc',
    };
    expect(JSON.parse(logLine(entry('a\nb', meta), 'json', false))).toEqual({
      ...fixed,
      workflowId: 'order',
      detail: 'why',
    });
    meta['self'] = meta;
    expect(JSON.parse(logLine(entry('a\nb', meta), 'json', false))).toEqual({
      ...fixed,
      workflowId: 'order',
      detail: 'why',
      self: '[not JSON]',
    });
  });

  const socket = Object.assign(new Error('other side closed'), { code: 'UND_ERR_SOCKET' });
  const loop = new Error('again');
  loop.cause = loop;

  test.each([
    [
      new TypeError('failed', { cause: socket }),
      'TypeError: failed; caused by: other side closed (UND_ERR_SOCKET)',
    ],
    [
      new Error('one', { cause: new Error('two', { cause: new Error('three') }) }),
      'Error: one; caused by: two; caused by: three',
    ],
    [new Error('failed', { cause: 'no disk' }), 'Error: failed; caused by: no disk'],
    [loop, 'Error: again'],
    [
      new Error('failed', { cause: new Error('GET https://ada:secret@example.com/v1?key=secret failed') }),
      'Error: failed; caused by: GET https://[removed]@example.com/v1?[removed] failed',
    ],
    [
      new CadreError('ModelUnavailable', 'no answer', { cause: socket }),
      'CadreError: no answer; caused by: UND_ERR_SOCKET',
    ],
  ])('has the causes of an error (%#)', (error, text) => {
    expect(JSON.parse(logLine(entry('Failed', { error }), 'json', false))).toMatchObject({ error: text });
  });

  test.each(['text', 'json'] as const)(
    'in %s hides content on request, and keeps ids and types',
    (format) => {
      const entries = [
        entry('Failed', {
          workflowId: 'order',
          error: new RangeError('secret'),
          input: { a: 'secret' },
          message: 'secret',
        }),
        entry('secret', { program: 'convert' }),
        entry('secret', { sdkComponent: 'core' }),
      ];
      for (const one of entries) expect(logLine(one, format, false)).toContain('secret');
      const hidden = entries.map((one) => logLine(one, format, true)).join('');
      expect(hidden).not.toContain('secret');
      expect(hidden).toMatch(/order.*RangeError/);
    },
  );
});
