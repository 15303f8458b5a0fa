/** Checks of `cadre doctor` on the model and its price. */
import { FAILURES } from '../../../core/errors/failures';
import type { Prices } from '../../../models/cost/price-file';
import { withStatedCost } from '../../../models/cost/stated-cost';
import { loadPrices, priceOf, usageOf } from '../../../models/cost/prices';
import { chosenModel, modelConfigError, requireModel } from '../../../models/providers/providers';
import { retiredModels } from '../../../models/retired-models';
import { duration } from '../../../cli-kit/output';
import { formatUsage } from '../../../format/usage';
import { type Finding, attempt, ok } from './finding';
import type { AnyAgent } from '../../../activities/define-agent';
import { listModels, modelOf } from '../../../models/agent-model';

/** Returns the prices that workers use. Throws ConfigInvalid if the file of CADRE_PRICES is invalid. */
export function checkPrices(add: (finding: Finding) => void): Prices {
  const prices = loadPrices();
  const file = process.env['CADRE_PRICES'];
  if (file) add(ok('prices', `${file}${prices.date === undefined ? '' : `, of ${prices.date}`}`));
  return prices;
}

/**
 * Asks the model of the embedded agents for a word, a tool call, an answer to its result and JSON. Throws if the first request fails.
 */
export async function checkModel(prices: Prices | undefined, add: (finding: Finding) => void): Promise<void> {
  const name = chosenModel();
  if (name === undefined) return;
  const { tryAbility, tryModel } = await import('../../../models/providers/try-model.js');
  const { milliseconds, tokens, answer } = await tryModel(name);
  const price = priceOf(name, prices ?? { models: {} });
  const words = formatUsage([withStatedCost(usageOf(name, tokens, price), answer)]);
  const message = `${name} answered in ${duration(milliseconds)} (${words})`;
  if (price !== undefined) add(ok('model', message));
  else add({ check: 'model', kind: 'warning', message, fix: FAILURES.PriceUnknown.fix });
  for (const ability of ['tools', 'schema'] as const) {
    const problem = await tryAbility(name, ability);
    const { can, cannot, fix } = ABILITIES[ability];
    const check = `model ${ability}`;
    add(
      problem === undefined
        ? ok(check, can)
        : { check, kind: 'warning', message: `${cannot}: ${problem}`, fix },
    );
  }
}

/** Warns of each model that is retired, or will be soon. Sends no request. */
export function checkRetiredModels(agents: readonly AnyAgent[], add: (finding: Finding) => void): void {
  for (const warning of retiredModels(agents))
    add({ check: 'model retirement', kind: 'warning', ...warning });
}

/** Checks that each model agent has a model, with its key and address. Sends no request. */
export async function checkAgentModels(
  agents: readonly AnyAgent[],
  add: (finding: Finding) => void,
): Promise<void> {
  const users = new Map<string | undefined, string[]>();
  for (const agent of agents) {
    for (const { name } of listModels(agent).flatMap((one) => modelOf(one) ?? []))
      users.set(name, [...(users.get(name) ?? []), agent.name]);
  }
  for (const [model, names] of users) {
    const report = (finding: Finding): void =>
      add({ ...finding, message: `${names.join(', ')}: ${finding.message}` });
    await attempt('model agents', report, () => {
      const name = model ?? requireModel();
      // `checkModel` reports on this model.
      if (name === chosenModel()) return;
      const error = modelConfigError(name);
      if (error !== undefined) throw error;
      report(ok('model agents', `${name} is configured (no request was sent)`));
    });
  }
}

const ABILITIES = {
  tools: {
    can: 'it calls tools',
    cannot: 'agents with tools will not work with it',
    fix: 'Choose a model that calls tools, or turn them on in its server (vLLM: --enable-auto-tool-choice).',
  },
  schema: {
    can: 'it answers with JSON by a schema',
    cannot: 'agents with an `output` will often fail with it',
    fix: 'Choose a model or a server with structured outputs.',
  },
} as const;
