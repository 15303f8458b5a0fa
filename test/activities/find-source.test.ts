import { join } from 'node:path';
import { findSource, markSource } from '../../src/activities/find-source';
import { toApplicationFailure } from '../../src/core/errors/failure-info';
import { sourceOfFailure } from '../../src/core/source/error-source';
import { logLine } from '../../src/workers/telemetry/log-line';
import { ROOT } from '../support/cli';

function thrown(frames: readonly string[], message = 'broken'): Error {
  const stack = [`Error: ${message}`, ...frames.map((frame) => `    at ${frame}`)].join('\n');
  return Object.assign(new Error(message), { stack });
}

test.each([
  ['a function', 'Object.act (/app/agents.ts:12:3)', '/app/agents.ts:12'],
  ['an anonymous function', 'async /app/agents.ts:12:3', '/app/agents.ts:12'],
  ['an ES module', 'act (file:///my%20app/agents.mjs:7:1)', '/my app/agents.mjs:7'],
  ['a folder with brackets', 'act (/app (old)/a.js:7:1)', '/app (old)/a.js:7'],
  ['the project', `act (${join(process.cwd(), 'team', 'a.ts')}:7:1)`, 'team/a.ts:7'],
])('the source is the first frame outside of Node, packages and Cadre: %s', (_what, frame, source) => {
  const others = ['JSON.parse (<anonymous>)', 'f (node:internal/a:1:1)', 'f (/app/node_modules/p/i.js:1:1)'];
  expect(findSource(thrown([...others, `f (${ROOT}/dist/a.js:1:1)`, frame]))).toEqual({ source });
});

test('frames that a message quotes are not the source, but those of a cause are', () => {
  const error = thrown([], 'the program wrote\n    at f (/secret:1:1)\n    at <source> (/secret:1)');
  expect(findSource(error)).toEqual({});
  expect(findSource(Object.assign(error, { cause: thrown(['/app/a.js:2:1']) }))).toEqual({
    source: '/app/a.js:2',
  });
  expect([findSource('text'), findSource(null)]).toEqual([{}, {}]);
});

test('the log has the source of a failure, unless it hides error messages', () => {
  const cause = thrown(['/app/a.js:2:1']);
  const error = markSource(toApplicationFailure(cause), cause);
  expect(sourceOfFailure(error)).toEqual({ source: '/app/a.js:2' });
  const entry = { level: 'WARN', message: 'Activity failed', timestampNanos: 0n, meta: { error } } as const;
  expect(JSON.parse(logLine(entry, 'json', false))).toMatchObject({ source: '/app/a.js:2' });
  expect(logLine({ ...entry, meta: { error, source: '/app/a.js:2' } }, 'text', true)).not.toContain('a.js');
});
