import type { Span } from '@opentelemetry/api';
import { type MetricMeter, noopMetricMeter } from '@temporalio/common';
import type { LogEntry } from '@temporalio/worker';
import { LABEL_VALUES_MAXIMUM, Metrics } from '../../src/activities/telemetry/metrics';
import { readSpanReference, readTraceparent } from '../../src/core/tracing/task-trace';
import { CadreError } from '../../src/core/errors/failures';
import { logLine } from '../../src/workers/telemetry/log-line';
import { metricsAddress } from '../../src/workers/telemetry/metrics-address';
import { createSampler, readQueueOptions, readSpanLimits } from '../../src/workers/telemetry/sdk-options';
import { exportingProvider } from '../../src/workers/telemetry/trace-export';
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

test.each([
  [undefined, 'ParentBased{root=AlwaysOnSampler,'],
  ['jaeger_remote', 'ParentBased{root=AlwaysOnSampler,'],
  ['always_on', 'AlwaysOnSampler'],
  ['always_off', 'AlwaysOffSampler'],
  ['traceidratio', 'TraceIdRatioBased{0.25}'],
  ['parentbased_always_off', 'ParentBased{root=AlwaysOffSampler,'],
  ['parentbased_traceidratio', 'ParentBased{root=TraceIdRatioBased{0.25},'],
])('OTEL_TRACES_SAMPLER=%s selects %s', (name, description) => {
  const sampler = createSampler({ OTEL_TRACES_SAMPLER: name, OTEL_TRACES_SAMPLER_ARG: '0.25' });
  expect(sampler.toString().slice(0, description.length)).toBe(description);
});

test('the queue and the limits follow their variables, and ignore invalid values', () => {
  expect(readQueueOptions({ OTEL_BSP_MAX_QUEUE_SIZE: 'many', OTEL_BSP_SCHEDULE_DELAY: '' })).toEqual({
    maxQueueSize: 32_768,
  });
  expect(
    readQueueOptions({
      OTEL_BSP_MAX_QUEUE_SIZE: '4',
      OTEL_BSP_MAX_EXPORT_BATCH_SIZE: '3',
      OTEL_BSP_SCHEDULE_DELAY: '0',
      OTEL_BSP_EXPORT_TIMEOUT: '1',
    }),
  ).toEqual({ maxQueueSize: 4, maxExportBatchSize: 3, scheduledDelayMillis: 0, exportTimeoutMillis: 1 });
  expect(
    readSpanLimits({
      OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT: '10',
      OTEL_ATTRIBUTE_COUNT_LIMIT: '2',
      OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT: '3',
    }),
  ).toEqual({ attributeValueLengthLimit: 10, attributeCountLimit: 3 });
});

test("Cadre's provider applies the variables", () => {
  const startSpan = (env: Record<string, string>): unknown => {
    jest.replaceProperty(process, 'env', env);
    return exportingProvider('console', jest.fn())
      .getTracer('test')
      .startSpan('span', { attributes: { text: 'long' } });
  };
  expect(startSpan({})).toMatchObject({ resource: { attributes: { 'service.name': 'cadre' } } });
  expect(
    startSpan({
      OTEL_SERVICE_NAME: 'shop',
      OTEL_RESOURCE_ATTRIBUTES: 'region=north',
      OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT: '2',
    }),
  ).toMatchObject({
    attributes: { text: 'lo' },
    resource: { attributes: { 'service.name': 'shop', region: 'north' } },
  });
  expect((startSpan({ OTEL_TRACES_SAMPLER: 'always_off' }) as Span).isRecording()).toBe(false);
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
