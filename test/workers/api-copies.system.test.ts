// An application has its own copy of OpenTelemetry's API. The registry is global, so each case runs in a new process.
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from '../support/cli';

/** The MCP client depends on version 1.9. */
const API_1_9 = require.resolve('@opentelemetry/api', {
  paths: [join(ROOT, 'node_modules', '@modelcontextprotocol', 'client')],
});
const API_1_10 = join(dirname(require.resolve('@opentelemetry/api')), 'index.mjs');

const REGISTRATIONS = {
  'a provider and a context manager': 'registerProvider(); registerContext();',
  'only a provider': 'registerProvider();',
  'only a context manager': 'registerContext();',
  nothing: '',
};

/** Prints the spans, and the id of the span that a client would send as the parent of a task. */
const writeProgram = (api: string, registrations: string): string => `
const { context, trace } = require(${JSON.stringify(api)});
const { AsyncLocalStorageContextManager } = require('@opentelemetry/context-async-hooks');
const { BatchSpanProcessor, ConsoleSpanExporter, TracerProvider } = require('@opentelemetry/sdk-trace');
const { contextOf, inSpan } = require('./dist/activities/telemetry/spans');
const { callerSpan } = require('./dist/client/caller-span');
const { runInContext } = require('./dist/util/otel-api');
const { flushTraces, startTracing } = require('./dist/workers/telemetry/tracing');
const spans = {};
console.dir = ({ name, id, parentSpanContext }) => (spans[name] = { id, parent: parentSpanContext?.spanId });
const registerProvider = () => {
  delete process.env.OTEL_TRACES_EXPORTER;
  const processor = new BatchSpanProcessor({ exporter: new ConsoleSpanExporter() });
  trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [processor] }));
};
const registerContext = () => context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
const tracer = trace.getTracer('app');
${registrations}
startTracing();
const task = contextOf({ traceId: 'a'.repeat(32), spanId: 'b'.repeat(16), sampled: true });
runInContext(task, () => inSpan('agent', {}, async (agent) => {
  await null;
  const own = tracer.startSpan('own', {}, context.active());
  const caller = context.with(trace.setSpan(context.active(), own), callerSpan);
  inSpan('tool', {}, (tool) => tool.end());
  own.end();
  agent.end();
  await flushTraces(60000);
  console.log(JSON.stringify({ ...spans, caller: { id: caller?.spanId } }));
}));`;

test('the copies have the versions that the tests name', () => {
  expect(require(join(dirname(API_1_9), 'version.js'))).toMatchObject({
    VERSION: expect.stringMatching(/^1\.9\./),
  });
  expect(require(join(dirname(API_1_10), 'version.cjs'))).toMatchObject({
    VERSION: expect.stringMatching(/^1\.10\./),
  });
});

describe.each([
  ['1.9', API_1_9],
  ['1.10', API_1_10],
])('an application with API %s', (_version, api) => {
  test.each(Object.entries(REGISTRATIONS))(
    'that registers %s gets one connected trace',
    async (_title, code) => {
      const { stdout } = await promisify(execFile)(process.execPath, ['-e', writeProgram(api, code)], {
        cwd: ROOT,
        env: { OTEL_TRACES_EXPORTER: 'console' },
      });
      const spans = JSON.parse(stdout) as Record<string, { id: string } | undefined>;
      const id = expect.stringMatching(/^[\da-f]{16}$/);
      expect(spans).toEqual({
        agent: { id, parent: 'b'.repeat(16) },
        tool: { id, parent: spans['agent']?.id },
        own: { id, parent: spans['agent']?.id },
        caller: { id: spans['own']?.id },
      });
    },
  );
});
