// Updates src/models/prices.json from LiteLLM's list of model prices (MIT). `npm run update-prices` downloads
// the newest release from PyPI. `npm run update-prices -- FILE VERSION` reads a copy of its
// model_prices_and_context_window.json. Models that are not in the list keep their prices.
const { execFileSync } = require('node:child_process');
const { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');

const FILE = join(__dirname, '..', 'src', 'models', 'prices.json');
const LIST = 'litellm/model_prices_and_context_window_backup.json';
const PROVIDERS = { openai: 'openai', anthropic: 'anthropic', gemini: 'google' };
const SNAPSHOT = /-(?:\d{4}-\d\d-\d\d|\d{8}|latest)$/;
/** Models that do not answer text with text, and models that customers trained. */
const OTHERS =
  /^ft:|audio|realtime|tts|image|search|transcribe|computer-use|robotics|lyria|omni|deep-research|genie|exp-/;

/**
 * @typedef {Record<string, unknown> & { litellm_provider?: string, mode?: string }} Listed
 * @typedef {{ input: number, cachedInput?: number, cacheWrite?: number, output: number }} Rates
 * @typedef {Rates & { long?: Rates & { over: number } }} Price
 */

/** @param {Record<string, Listed>} list @returns {Record<string, Price>} */
function pricesOf(list) {
  /** @type {Record<string, Price>} */
  const prices = {};
  for (const [name, listed] of Object.entries(list)) {
    const provider = PROVIDERS[/** @type {keyof typeof PROVIDERS} */ (listed.litellm_provider)];
    const model = name.slice(name.lastIndexOf('/') + 1);
    if (
      provider === undefined ||
      OTHERS.test(model) ||
      !['chat', 'responses', 'embedding'].includes(listed.mode ?? '')
    )
      continue;
    const price = priceOf(listed);
    if (price !== undefined) prices[`${provider}/${model}`] = price;
  }
  return Object.fromEntries(
    Object.entries(prices).filter(([name, price]) => {
      const base = name.replace(SNAPSHOT, '');
      return base === name || JSON.stringify(prices[base]) !== JSON.stringify(price);
    }),
  );
}

/** @param {Listed} listed @returns {Price | undefined} */
function priceOf(listed) {
  const rates = ratesOf(listed, '');
  if (rates === undefined) return undefined;
  const above = Object.keys(listed).map(
    (field) => /^input_cost_per_token_above_(\d+)k_tokens$/.exec(field)?.[1],
  );
  const thousands = above.find((found) => found !== undefined);
  const long = thousands === undefined ? undefined : ratesOf(listed, `_above_${thousands}k_tokens`);
  return long === undefined ? rates : { ...rates, long: { over: Number(thousands) * 1000, ...long } };
}

/**
 * Returns rates in US dollars per million tokens.
 * @param {Listed} listed
 * @param {string} tier
 * @returns {Rates | undefined}
 */
function ratesOf(listed, tier) {
  /** @param {string} field */
  const rate = (field) => {
    const cost = listed[`${field}${tier}`];
    return typeof cost === 'number' && cost > 0 ? Number((cost * 1e6).toFixed(6)) : undefined;
  };
  const input = rate('input_cost_per_token');
  const output = listed.mode === 'embedding' ? 0 : rate('output_cost_per_token');
  const cachedInput = rate('cache_read_input_token_cost');
  const cacheWrite = rate('cache_creation_input_token_cost');
  if (input === undefined || output === undefined) return undefined;
  return {
    input,
    ...(cachedInput === undefined ? {} : { cachedInput }),
    ...(cacheWrite === undefined ? {} : { cacheWrite }),
    output,
  };
}

/** Returns the list of the newest release and its version. */
function newest() {
  const folder = mkdtempSync(join(tmpdir(), 'cadre-prices-'));
  try {
    execFileSync('python3', ['-m', 'pip', 'download', '--quiet', '--no-deps', '--dest', folder, 'litellm']);
    const [wheel = ''] = readdirSync(folder);
    const read =
      'import sys, zipfile; sys.stdout.buffer.write(zipfile.ZipFile(sys.argv[1]).read(sys.argv[2]))';
    const text = execFileSync('python3', ['-c', read, join(folder, wheel), LIST], { maxBuffer: 2 ** 26 });
    return { text: text.toString(), version: wheel.split('-')[1] };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

module.exports = { pricesOf };

if (require.main === module) {
  const [file, given] = process.argv.slice(2);
  const { text, version } =
    file === undefined ? newest() : { text: readFileSync(file, 'utf8'), version: given };
  const before = JSON.parse(readFileSync(FILE, 'utf8'));
  const models = { ...before.models, ...pricesOf(JSON.parse(text)) };
  const sorted = Object.entries(models).sort(([one], [other]) => (one < other ? -1 : 1));
  const lines = sorted.map(([name, price]) => `${JSON.stringify(name)}: ${JSON.stringify(price)}`);
  const date = new Date().toISOString().slice(0, 10);
  const source = `LiteLLM ${version ?? ''}`.trim();
  const head = `"date": "${date}", "source": ${JSON.stringify(source)}`;
  writeFileSync(FILE, `{\n${head}, "models": {\n${lines.join(',\n')}\n}}\n`);
  execFileSync(join(__dirname, '..', 'node_modules', '.bin', 'biome'), ['format', '--write', FILE]);
  console.log(`${sorted.length} prices as of ${date}, from ${source}`);
}
