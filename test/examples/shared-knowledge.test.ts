import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { callTask } from 'cadre/testing';
import config from '../../examples/patterns/shared-knowledge';
import { codeBlocks } from '../docs/code-blocks';
import { ROOT } from '../support/cli';

test('the guide shows the file of the example, and its result', async () => {
  const [program, output] = codeBlocks('docs/guides/knowledge.md');
  expect(program?.code).toBe(readFileSync(join(ROOT, 'examples', 'patterns', 'shared-knowledge.ts'), 'utf8'));
  const result = await callTask('visit', { url: 'example.com' }, { config, full: true });
  expect(result).toBe('together: new, new; later: known');
  expect(output?.code).toContain(result);
});
