// texts.json has released texts for models, including those that no scenario reaches. Only add to it.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { normalizeText } from '../../../src/testing/compat/cassette/earlier-texts';
import { listTexts } from './list-texts';
import released from './texts.json';

const SOURCE = join(__dirname, '../../../src');
/** These texts have no successor. `earlier-requests.test.ts` shows that their recordings still match. */
const OF_SHORTENED_CALLS = [
  '[Older calls are left out here, because the conversation is too long.]',
  'Summary of your earlier calls:\n"x"',
  '"x"\n\nThe conversation ended with:\n"x"',
];

test('each released text for models is unchanged, or has a rule in earlier-texts.ts', () => {
  const files = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' }).filter((name) =>
    /^(core|features|models|storage|util)\b.*\.ts$/.test(name),
  );
  const today = new Set(files.flatMap((name) => listTexts(join(SOURCE, name))).map(normalizeText));
  expect(released.filter((text) => !today.has(normalizeText(text)))).toEqual(OF_SHORTENED_CALLS);
});
