// `cadre eval` with an encryption key.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ScriptedModel } from '../../../../src/testing/scripted-model';
import { NEW_KEY, filesIn, storedText } from '../../../support/encryption';
import { cli, pathOf, resultOf, run, useStage } from './stage';

useStage();

test('scores are encrypted, and a deletion removes them with the judge', async () => {
  const model = await ScriptedModel.start(
    () => ({
      kind: 'answer',
      output: { reason: 'a private reason', score: 1 },
    }),
    { strict: true },
  );
  const data = pathOf('encrypted');
  const more = {
    CADRE_DATA: data,
    CADRE_ENCRYPTION_KEYS: NEW_KEY,
    ANTHROPIC_BASE_URL: model.url,
    ANTHROPIC_API_KEY: 'any',
  };
  const ended = await run('cases.csv --task classify --judge grader --cadre keys --json', more);
  await model.close();
  const { id, judge, rows } = resultOf(ended);
  const records = (): string[] => filesIn(data).filter((file) => /batches\/(?!index)|\/calls\//.test(file));
  expect(rows[0]?.reason).toBe('a private reason');
  expect(records().join()).toContain('evaluation/scores');
  expect(storedText(join(data, 'artifacts'))).not.toMatch(/private reason|billing/);
  expect(await cli.start(['delete', id, '--cadre', 'keys'], more).ended).toMatchObject({ code: 0 });
  expect([existsSync(data), records()]).toEqual([true, []]);
  expect((await cli.start(['show', judge?.batch ?? '', '--cadre', 'keys'], more).ended).code).toBe(1);
}, 240_000);
