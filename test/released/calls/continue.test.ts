// Continues steps that a release has left at each of their model calls. No recorded call may be paid again.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import * as cadre from '../../../src';
import * as testing from '../../../src/testing';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { loadSdk } from '../../support/sdk-versions';
import { continueScenario, startProvider } from './play-scenario';

interface Recording {
  readonly objects: readonly (readonly [name: string, base64: string])[];
  /** `count` objects were stored when the worker died, and the release continued with `retry`. */
  readonly stops: readonly { readonly count: number; readonly retry: unknown }[];
}

/** Versions of the AI SDK in the user's program. `except` matches the scenarios that cannot run. */
const VERSIONS: { recorded: 6 | 7; running: 6 | 7; except?: RegExp }[] = [
  { recorded: 6, running: 6, except: /^ToolLoopAgent/ },
  { recorded: 7, running: 7 },
  { recorded: 6, running: 7 },
];

const RECORDINGS = JSON.parse(
  gunzipSync(readFileSync(join(__dirname, '8f14125f.json.gz'))).toString(),
) as Record<6 | 7, Record<string, Recording>>;

let provider: testing.ScriptedModel;
beforeAll(async () => {
  provider = await startProvider(testing);
});
afterAll(() => provider.close());

describe.each(VERSIONS)('a step of 0.8.0 with SDK $recorded, in a program with SDK $running', (row) => {
  const recordings = Object.entries(RECORDINGS[row.recorded]).filter(([title]) => !row.except?.test(title));

  test.each(recordings)('repeats no recorded call: %s', async (title, { objects, stops }) => {
    const entries = { cadre, testing, MemoryArtifacts, ai: loadSdk(row.running), version: row.running };
    const retries: unknown[] = [];
    for (const { count } of stops)
      retries.push(await continueScenario(entries, provider, title, objects.slice(0, count)));
    expect(retries).toEqual(stops.map(({ retry }) => retry));
  });
});
