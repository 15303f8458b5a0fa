// Runs the README's team and the research team of `npm start` on a real server, with a current model of each
// provider. The strict scripted model refuses what that provider refuses, including retired models.
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { modelFacts } from '../../src/models/model-facts';
import type { Script, ScriptedModel } from '../../src/testing/scripted-model';
import { startModel } from '../models/scripted';
import { ROOT } from '../support/cli';
import { CliStage } from '../support/cli-stage';
import { teamScript } from '../support/team-model';

const tripFile = (name: string): string => readFileSync(join(ROOT, 'examples', 'trip', name), 'utf8');
const [, README_MODEL = ''] = /model: '(.+)'/.exec(tripFile('cadre.config.ts')) ?? [];
const BOOKINGS = ['flight', 'hotel', 'car'];

const tripScript: Script = ({ turn, messages }) => {
  const name = BOOKINGS[turn - 1];
  if (name === undefined)
    return `The trip has ${messages.filter(({ text }) => text.includes('booked:')).length} bookings.`;
  return {
    kind: 'answer',
    reasoning: `The ${name} is next.`,
    toolCalls: [{ name, input: { city: 'Venice' } }],
  };
};

let booked: string[];
const service = createServer((request, response) => {
  void json(request).then((body) => {
    const { what } = body as { what: string };
    booked.push(what);
    return response.end(`booked: ${what}`);
  });
});

let cli: CliStage;
let model: ScriptedModel;

beforeAll(async () => {
  model = await startModel();
  cli = await CliStage.start();
  await once(service.listen(0, '127.0.0.1'), 'listening');
  const modules = join(cli.folder.path, 'node_modules');
  mkdirSync(modules);
  symlinkSync(ROOT, join(modules, 'cadre'));
  symlinkSync(join(ROOT, 'node_modules', 'zod'), join(modules, 'zod'));
  cli.folder.write('travel-api.ts', tripFile('travel-api.ts'));
});

afterAll(async () => {
  await cli.close();
  await model.close();
  service.close();
});

beforeEach(() => {
  model.calls.length = 0;
  booked = [];
});

describe.each([
  ['openai', README_MODEL, 'OPENAI'],
  ['anthropic', 'anthropic/claude-haiku-5-5', 'ANTHROPIC'],
  ['google', 'google/gemini-3.8-flash', 'GEMINI'],
  ['openrouter', 'openrouter/anthropic/claude-haiku-5.5', 'OPENROUTER'],
])('%s', (provider, name, prefix) => {
  const access = (): Record<string, string> => ({
    [`${prefix}_BASE_URL`]: model.url,
    [`${prefix}_API_KEY`]: process.env[`${prefix}_API_KEY`] ?? '',
  });
  const modelsCalled = (): string[] => model.calls.map(({ request }) => `${provider}/${request.model}`);

  test('has the model in the table, so that the strict checks apply', () => {
    expect(modelFacts(name)?.efforts).toBeDefined();
  });

  test("runs the README's team", async () => {
    model.becomes(tripScript);
    const config = cli.folder.write(
      `${provider}.config.ts`,
      tripFile('cadre.config.ts').replace(README_MODEL, name),
    );
    const TRAVEL_API = `http://127.0.0.1:${(service.address() as AddressInfo).port}`;
    const ended = await cli.run(['run', 'trip', '--city', 'Venice', '--config', config], {
      ...access(),
      TRAVEL_API,
    });
    expect(ended).toMatchObject({ code: 0, stdout: expect.stringContaining('The trip has 3 bookings.') });
    expect(booked).toEqual(BOOKINGS);
    expect(modelsCalled()).toEqual(Array(4).fill(name));
  });

  test('runs the research team of npm start', async () => {
    model.becomes(teamScript());
    const out = join(cli.folder.path, 'out');
    const args = [
      '--silent',
      '--prefix',
      ROOT,
      'start',
      '--',
      '--reports',
      out,
      '--id',
      provider,
      '--cadre',
      provider,
    ];
    const ended = await cli.spawn('npm', args, { ...access(), CADRE_MODEL: name }).ended;
    expect([ended.code, ended.stderr]).toEqual([0, '']);
    // The team also succeeds if the provider refuses it, but then reports that.
    expect(ended.stdout).not.toContain('Without the model');
    expect(readFileSync(join(out, `${provider}.md`), 'utf8')).toContain(`Written by ${name}`);
    // One call for the plan, three for research, one for the analysis and one for the report.
    expect(modelsCalled()).toEqual(Array(6).fill(name));
  });
});
