// A real server and a project with cases, for `cadre eval`.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EvaluationResult } from '../../../../src/client';
import { type Ended } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';

export let cli: CliStage;

export const CONFIG = `import { appendFileSync, existsSync, writeFileSync } from 'node:fs';
  import { setTimeout } from 'node:timers/promises';
  import { defineAgent, modelAgent, defineTask, defineTeam, step } from 'cadre';
  import { z } from 'zod';
  import { word } from './word';
  const input = z.strictObject({ text: z.string() });
  const rules = defineAgent({ name: 'rules', description: 'Classifies', input, output: z.unknown(), effect: 'read', async act({ text }) {
    if (text === 'wait') for (writeFileSync('waits', ''); !existsSync('go'); ) await setTimeout(20);
    appendFileSync('ran', text + ' ');
    return { team: text.includes(word) ? 'billing' : 'support' };
  } });
  const model = modelAgent({ name: 'model', description: 'Classifies', model: 'openai/gpt-6-luna', instructions: 'Name the team.' });
  const grader = modelAgent({ name: 'grader', description: 'Grades', model: 'anthropic/claude-haiku-4-5', instructions: 'Grade.',
    output: z.object({ reason: z.string(), score: z.number() }) });
  export default defineTeam({ agents: [rules, model, grader], tasks: [
    defineTask({ name: 'classify', description: 'By rules', input, plan: (row) => step(rules, row) }),
    defineTask({ name: 'ask', description: 'By a model', input, run: (row, { call }) => call(model, row) }),
  ] });`;

export const setWord = (word: string): string =>
  cli.folder.write('word.ts', `export const word = '${word}';`);
export const pathOf = (file: string): string => join(cli.folder.path, file);
export const ran = (): string => readFileSync(pathOf('ran'), 'utf8');
export const args = (line: string): string[] => ['eval', ...line.split(' ')];
export const run = (line: string, more = {}): Promise<Ended> => cli.start(args(line), more).ended;
export const resultOf = ({ stdout }: Ended): EvaluationResult => JSON.parse(stdout) as EvaluationResult;

/** Starts the server for the tests of a file, and resets the state between them. */
export function useStage(): void {
  beforeAll(async () => {
    cli = await CliStage.start();
    cli.folder.install('zod');
    cli.folder.write('cadre.config.ts', CONFIG);
    cli.folder.write(
      'cases.csv',
      '\uFEFFText;EXPECTED\r\nMy invoice is wrong;billing\r\nI want a refund;billing\r\nThe app crashes;support\r\n',
    );
  });
  beforeEach(() => {
    setWord('invoice');
    cli.folder.write('ran', '');
  });
  afterAll(() => cli.close());
}
