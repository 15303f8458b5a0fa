// Readers copy the names of models from our documents, examples and messages, so these models must be served.
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { modelFacts } from '../../src/models/model-facts';
import { loadPrices } from '../../src/models/cost/prices';
import { baseModel } from '../../src/models/providers/base-model';
import { ROOT } from '../support/cli';
import { INSTALLED, PAGES } from './pages';

const DAY = 86_400_000;
const LIMIT = Date.parse(loadPrices({}).date ?? '') + 90 * DAY;

/** Matches the name of a model, but no part of a regular expression. */
const MODEL =
  /\b(?:(?:gpt-|claude-[a-z]+-|gemini-)\d|(?<=openai\/)o\d)(?:[.-]?[a-z0-9])*(?![\w\\[(|]|-[[(]|\.\\)/g;

function retiringIn(text: string): string[] {
  return (text.match(MODEL) ?? []).filter((model) => {
    const retires = modelFacts(baseModel(`openrouter/${model}`).name)?.retires;
    return retires !== undefined && Date.parse(retires) <= LIMIT;
  });
}

/** Tables and patterns that handle old models. */
const KNOWS_OLD_MODELS =
  /^src\/models\/(?:models\.json|file-tokens\/image-tokens\.ts|providers\/base-model\.ts)$/;

const sources = ['bench', 'examples', 'src'].flatMap((folder) =>
  readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .map((name) => join(folder, name))
    .filter((name) => /\.(?:[cm]?js|tsx?|json|ya?ml|md)$/.test(name))
    .filter((name) => !INSTALLED.test(name) && !KNOWS_OLD_MODELS.test(name)),
);

test('no document, example or message names a model that retires within 90 days of the date of the table', () => {
  const files = new Set([...PAGES.filter((page) => page !== 'CHANGELOG.md'), '.env.example', ...sources]);
  const found = [...files].flatMap((file) =>
    retiringIn(readFileSync(join(ROOT, file), 'utf8')).map((model) => `${file}: ${model}`),
  );
  expect(found).toEqual([]);
});

test('the search finds retired models with and without their provider', () => {
  const text =
    "Use 'openai/gpt-5-mini', openai/o3, `claude-sonnet-4-5` or gemini-2.5-pro. Not ollama/llama3.2, but gpt-4.1.";
  expect(retiringIn(text)).toEqual(['gpt-5-mini', 'o3', 'claude-sonnet-4-5', 'gemini-2.5-pro', 'gpt-4.1']);
});
