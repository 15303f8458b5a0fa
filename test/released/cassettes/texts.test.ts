// texts.json has released texts for models, including those that no scenario reaches. Only add to it.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { normalizeText } from '../../../src/testing/cassette/earlier-texts';
import { listTexts } from './list-texts';
import released from './texts.json';

const SOURCE = join(__dirname, '../../../src');

test('each released text for models is unchanged, or has a rule in earlier-texts.ts', () => {
  const files = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' }).filter((name) =>
    /^(core|features|models|storage|util)\b.*\.ts$/.test(name),
  );
  const today = new Set(files.flatMap((name) => listTexts(join(SOURCE, name))).map(normalizeText));
  expect(released.filter((text) => !today.has(normalizeText(text)))).toEqual([]);
});
