// Updates src/models/models.json from LiteLLM's list of models (MIT) and from model-corrections.js.
// `npm run update-prices` downloads the newest release from PyPI. `npm run update-prices -- FILE VERSION DAY`
// reads a copy of its model_prices_and_context_window.json. Models that are not in the list keep their facts.
const { execFileSync } = require('node:child_process');
const { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { unzipSync } = require('fflate');
const { CORRECTIONS } = require('./model-corrections');

const FILE = join(__dirname, '..', 'src', 'models', 'models.json');
const LIST = 'litellm/model_prices_and_context_window_backup.json';
const PROVIDERS = { openai: 'openai', anthropic: 'anthropic', gemini: 'google' };
const SNAPSHOT = /-(?:\d{4}-\d\d-\d\d|\d{8}|latest)$/;
/** Models that do not answer text with text, and models that customers trained. */
const OTHERS =
  /^ft:|audio|realtime|tts|image|search|transcribe|computer-use|robotics|lyria|omni|deep-research|genie|exp-/;
const EFFORTS = ['none', 'minimal', 'low', 'medium', 'high', 'xhigh', 'max'];

/**
 * @typedef {Record<string, unknown> & { litellm_provider?: string, mode?: string }} Listed
 * @typedef {{ input: number, cachedInput?: number, cacheWrite?: number, output: number }} Rates
 * @typedef {Rates & { long?: Rates & { over: number } }} Price
 * @typedef {Record<string, unknown>} Facts A row of the table. `ModelFacts` in src/models/model-facts.ts has its fields.
 */

/** @param {Record<string, Listed>} list @returns {Record<string, Facts>} */
function factsOf(list) {
  /** @type {Record<string, Facts>} */
  const table = {};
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
    if (price === undefined) continue;
    table[`${provider}/${model}`] = {
      price,
      ...searchFeeOf(listed),
      ...tiersOf(listed),
      contextWindow: listed['max_input_tokens'],
      ...(listed.mode === 'embedding' ? {} : { efforts: effortsOf(model, listed), inputs: inputsOf(listed) }),
      thinksBetweenTools: listed['supports_between_tools_thinking'] || undefined,
      retires: listed['deprecation_date'],
      retiresOn: retirementOnHosts(model, list),
    };
  }
  /** @param {Facts | undefined} facts */
  const offerOf = (facts) => JSON.stringify([facts?.['price'], facts?.['retires']]);
  return Object.fromEntries(
    Object.entries(table).filter(([name, facts]) => {
      const base = name.replace(SNAPSHOT, '');
      return base === name || offerOf(table[base]) !== offerOf(facts);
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

/** @param {Listed} listed @returns {Facts} */
function searchFeeOf(listed) {
  const fees = Object.values(listed['search_context_cost_per_query'] ?? {});
  if (fees.length === 0) return {};
  const perCall = listed.litellm_provider === 'gemini' && listed['web_search_billing_unit'] !== 'per_query';
  return { search: Math.max(...fees), searchPerCall: perCall || undefined };
}

/**
 * Returns the prices of service tiers as multiples of the standard price.
 * @param {Listed} listed
 * @returns {Facts}
 */
function tiersOf(listed) {
  /** @param {string} field @param {string} tier */
  const factorOf = (field, tier) =>
    Number((Number(listed[`${field}_${tier}`]) / Number(listed[field])).toFixed(6)) || 0;
  /** @type {Record<string, number>} */
  const tiers = {};
  /** @type {Record<string, number>} */
  const cachedTiers = {};
  for (const tier of ['flex', 'priority', 'ultrafast']) {
    const factor = Math.max(factorOf('input_cost_per_token', tier), factorOf('output_cost_per_token', tier));
    if (factor === 0) continue;
    tiers[tier] = factor;
    const cached = factorOf('cache_read_input_token_cost', tier);
    if (cached !== 0 && cached !== factor) cachedTiers[tier] = cached;
  }
  // Anthropic's fast mode is the counterpart of OpenAI's priority tier, which is also called fast.
  const { fast } = /** @type {{ fast?: number }} */ (listed['provider_specific_entry'] ?? {});
  if (fast !== undefined) tiers['priority'] = fast;
  return { tiers: unlessEmpty(tiers), cachedTiers: unlessEmpty(cachedTiers) };
}

/**
 * Returns the supported efforts, or undefined if the list does not tell.
 * @param {string} model
 * @param {Listed} listed
 */
function effortsOf(model, listed) {
  const levels = listed['reasoning_effort_levels'];
  if (Array.isArray(levels)) return EFFORTS.filter((effort) => levels.includes(effort));
  /** @param {string} effort */
  const flag = (effort) => listed[`supports_${effort}_reasoning_effort`];
  const isClaude = listed.litellm_provider === 'anthropic';
  if (isClaude ? !listed['supports_output_config'] : /^gpt-[34]/.test(model)) return [];
  if (!isClaude && EFFORTS.every((effort) => flag(effort) === undefined)) return undefined;
  const usual = ['low', 'medium', 'high', ...(isClaude && !listed['thinking_always_on'] ? ['none'] : [])];
  return EFFORTS.filter((effort) => flag(effort) ?? usual.includes(effort));
}

/**
 * Returns the supported inputs other than text, or undefined if the list has only prices for the model.
 * @param {Listed} listed
 */
function inputsOf(listed) {
  if (listed['max_input_tokens'] === undefined) return undefined;
  const modalities = /** @type {string[]} */ (listed['supported_modalities'] ?? []);
  return ['image', 'pdf', 'audio', 'video'].filter(
    (input) =>
      listed[input === 'image' ? 'supports_vision' : `supports_${input}_input`] ?? modalities.includes(input),
  );
}

/** @param {string} model @param {Record<string, Listed>} list */
function retirementOnHosts(model, list) {
  const onBedrock = Object.keys(list).find(
    (name) => /^(?:anthropic|openai)\.(.+?)(?:-\d{8})?(?:-v\d+(?::\d+)?)?$/.exec(name)?.[1] === model,
  );
  // Names of Gemini models without a prefix are those of Vertex.
  const bare = list[model]?.litellm_provider?.startsWith('vertex_ai') ? list[model] : undefined;
  const hosts = {
    azure: list[`azure/${model}`] ?? list[`azure_ai/${model}`],
    bedrock: list[onBedrock ?? ''],
    vertex: list[`vertex_ai/${model}`] ?? bare,
  };
  const days = Object.entries(hosts).map(([host, listed]) => [host, listed?.['deprecation_date']]);
  return unlessEmpty(Object.fromEntries(days.filter(([, day]) => day !== undefined)));
}

/** @param {object} fields */
function unlessEmpty(fields) {
  return Object.keys(fields).length === 0 ? undefined : fields;
}

/**
 * Returns `table` with the corrections. Throws if one applies to no model.
 * @param {Record<string, Facts>} table
 * @param {import('./model-corrections').Correction[]} corrections
 */
function correct(table, corrections) {
  const corrected = { ...table };
  for (const { models, like, facts } of corrections) {
    const names =
      typeof models === 'string' ? [models] : Object.keys(table).filter((name) => models.test(name));
    if (names.length === 0 || (like !== undefined && table[like] === undefined)) {
      throw new Error(
        `Expected a listed model for the correction of ${String(models)}. Change or delete it.`,
      );
    }
    for (const name of names) corrected[name] = { ...corrected[like ?? name], ...facts };
  }
  return corrected;
}

/** Returns the list of the newest release, with its version and the day on which it was built. */
function downloadNewest() {
  const folder = mkdtempSync(join(tmpdir(), 'cadre-prices-'));
  try {
    execFileSync('python3', ['-m', 'pip', 'download', '--quiet', '--no-deps', '--dest', folder, 'litellm']);
    const [wheel = ''] = readdirSync(folder);
    // The files of a wheel have no dates, but its bill of materials has the time of the build.
    const { [LIST]: list, ...bills } = unzipSync(readFileSync(join(folder, wheel)), {
      filter: ({ name }) => name === LIST || name.endsWith('.cyclonedx.json'),
    });
    const [bill] = Object.values(bills).map((bytes) => JSON.parse(new TextDecoder().decode(bytes)));
    const date = bill?.metadata?.timestamp?.slice(0, 10);
    return { text: new TextDecoder().decode(list), version: wheel.split('-')[1], date };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

module.exports = { correct, factsOf };

if (require.main === module) {
  const [file, given, day] = process.argv.slice(2);
  const { text, version, date } =
    file === undefined ? downloadNewest() : { text: readFileSync(file, 'utf8'), version: given, date: day };
  if (!/^\d{4}-\d\d-\d\d$/.test(date ?? '')) {
    throw new Error(
      `Expected the day of LiteLLM's release, such as 2026-12-19, got ${date}. Run npm run update-prices -- FILE VERSION DAY.`,
    );
  }
  const before = JSON.parse(readFileSync(FILE, 'utf8'));
  const models = correct({ ...before.models, ...factsOf(JSON.parse(text)) }, CORRECTIONS);
  const sorted = Object.entries(models).sort(([one], [other]) => (one < other ? -1 : 1));
  const lines = sorted.map(([name, facts]) => `${JSON.stringify(name)}: ${JSON.stringify(facts)}`);
  const source = `LiteLLM ${version}`;
  const head = `"date": "${date}", "source": ${JSON.stringify(source)}`;
  writeFileSync(FILE, `{\n${head}, "models": {\n${lines.join(',\n')}\n}}\n`);
  execFileSync(join(__dirname, '..', 'node_modules', '.bin', 'biome'), ['format', '--write', FILE]);
  console.log(`${sorted.length} models as of ${date}, from ${source}`);
}
