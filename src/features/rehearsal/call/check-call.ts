/** Decides whether a call can be rehearsed, and which model gets it. Runs no function of the team except `prepare`. */
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { checkInput } from '../../../activities/agent-activity';
import type { AgentContext } from '../../../activities/agent-context';
import { readUserFields } from '../../../activities/definition/built-in-mark';
import type { AnyAgent } from '../../../activities/define-agent';
import { wholeTeam } from '../../../activities/delegation/whole-team';
import { deepCopy } from '../../../core/values/deep-copy';
import { inputInvalid } from '../../../core/errors/failures';
import { valueAt } from '../../../core/values/json';
import { type CheckedAgent, readChecked } from '../../../models/checked-agent';
import { identifyOwn } from '../../../models/loop/conversation-id';
import type { LoopSettings, Model } from '../../../models/loop/conversation-options';
import { dependsOnScope } from '../../../models/mcp/mcp-scope';
import { type PreparedSettings, listChosenModels, runPrepare } from '../../../models/prepare';
import { RECOVERY_PLACE } from '../../../models/rules/recovery-question';
import { isSearchingModel } from '../../../models/providers/is-searching-model';
import { modelName } from '../../../models/providers/model-object';
import { PROVIDERS, checkModelName, requireModel } from '../../../models/providers/providers';
import { conversationAt } from '../../../storage/transcript/entries';
import { readContent } from './call-answer';
import type { FoundCall } from './call-records';
import { Unrehearsable, failSetup } from './not-rehearsed';
import { RecordedClock } from './recorded-clock';
import type { StepRecord } from './step-record';
import type { CallChange } from './types';
import { resolveHandoffs } from '../../../models/delegation/delegates';

type LocalAgent = CheckedAgent<unknown, unknown>;

export interface CheckedCall extends FoundCall {
  readonly agent: AnyAgent;
  readonly local: LocalAgent;
  readonly change: CallChange;
  /** The result of the agent's `prepare`. */
  readonly prepared: PreparedSettings;
  /** The agent's models for this step. Empty if it uses CADRE_MODEL. */
  readonly models: readonly Model[];
  readonly model: Model;
}

/** Options with which a provider runs tools, or adds to a conversation that it stores. */
const ACTING_OPTIONS = [
  'mcpServers',
  'mcp_servers',
  'container',
  'conversation',
  'tools',
  'plugins',
  'web_search_options',
  'searchParameters',
];

/** Throws Unrehearsable, ModelUnknown and InputInvalid. */
export async function checkCall(
  found: FoundCall,
  agents: readonly AnyAgent[],
  change: CallChange,
  makeContext: (agent: AnyAgent) => AgentContext,
): Promise<CheckedCall> {
  checkChange(change);
  const { step, call } = found;
  const { place, format, system } = call.entry;
  if (format === undefined) throw new Unrehearsable('promptNotRecorded');
  if (place === undefined || step.work.kind !== 'act') throw new Unrehearsable('calledByCode');
  if (place.includes('/summary-') || place.includes(`/${RECOVERY_PLACE}`)) throw new Unrehearsable('summary');
  const team = new Map(wholeTeam(agents).map((one) => [one.name, one]));
  const agent = team.get(step.work.actor);
  if (agent === undefined) throw new Unrehearsable('agentMissing');
  const checked = readChecked(agent);
  // A replaced `act` may change the input or the context, or run other agents.
  if (checked === undefined || 'act' in readUserFields(agent)) throw new Unrehearsable('calledByCode');
  const local = { ...checked, delegates: resolveHandoffs(agent.name, checked.delegates, team) };
  checkDefinition(local);
  if (readContent(call.record.result).some((part) => part.type === 'tool-call' && part.providerExecuted))
    throw new Unrehearsable('providerTool');
  if (system === undefined) throw new Unrehearsable('promptNotRecorded');
  if (runsInstructions(local, change) || local.definition.prepare !== undefined) {
    // The input of a row may have been corrected since the call.
    const own = identifyOwn(agent.name, await step.readInput(), step.inputs);
    if (own !== conversationAt(place)) throw new Unrehearsable('promptNotRecorded');
  }
  const clock = new RecordedClock([step.startedAt]);
  const prepared: PreparedSettings =
    local.definition.prepare === undefined
      ? {}
      : await readParsedInput(agent, step, clock)
          .then((input) => clock.run(() => runPrepare(local.definition, input, makeContext(agent))))
          .catch(failSetup);
  const models = listChosenModels(prepared) ?? ([local.factory.option ?? []].flat() as Model[]);
  const model = chooseModel(found, models, change);
  if (isSearchingModel(modelName(model))) throw new Unrehearsable('providerTool');
  return { ...found, agent, local, change, prepared, models, model };
}

/** Returns the input of the step, as the local agent parses it. */
export async function readParsedInput(
  agent: AnyAgent,
  step: StepRecord,
  clock: RecordedClock,
): Promise<unknown> {
  const input = deepCopy(await step.readInput());
  return clock.run(() => checkInput(agent, input));
}

/** Returns true if the rehearsal calls the agent's function `instructions`. */
export function runsInstructions(
  { definition }: LocalAgent,
  { instructions, baseline }: CallChange,
): boolean {
  return typeof definition.instructions === 'function' && instructions === undefined && !baseline;
}

/** Throws Unrehearsable if the provider could act on the request, and not just answer it. */
export function checkRequest(request: LanguageModelV3CallOptions): void {
  if (letsProviderAct(request)) throw new Unrehearsable('providerTool');
}

function letsProviderAct({
  tools,
  providerOptions,
}: {
  readonly tools?: unknown;
  readonly providerOptions?: unknown;
}): boolean {
  return (
    Object.values(tools ?? {}).some((tool) => valueAt(tool, ['type']) === 'provider') ||
    Object.values(providerOptions ?? {}).some((options) =>
      ACTING_OPTIONS.some((name) => valueAt(options, [name]) !== undefined),
    )
  );
}

function checkChange({ baseline, model, instructions }: CallChange): void {
  if (baseline && (model ?? instructions) !== undefined)
    throw inputInvalid('`baseline`', 'left out if `model` or `instructions` is set', baseline);
  if (instructions?.trim() === '') throw inputInvalid('`instructions`', 'a non-empty string', instructions);
}

function checkDefinition({ definition }: LocalAgent): void {
  if ('agent' in definition) {
    const settings = Reflect.get(definition.agent, 'settings') as LoopSettings;
    if (settings.prepareCall !== undefined) throw new Unrehearsable('prepareCall');
    if (settings.prepareStep !== undefined) throw new Unrehearsable('prepareStep');
    if (letsProviderAct(settings)) throw new Unrehearsable('providerTool');
    // The AI SDK decides in its loop which of these tools a call gets.
    const defersTools = Object.values(settings.tools ?? {}).some((tool) => Reflect.get(tool, 'deferLoading'));
    if (defersTools || Reflect.get(settings, 'experimental_toolCallers') !== undefined)
      throw new Unrehearsable(
        'setupFailed',
        new Error('A rehearsal cannot rebuild tools with `deferLoading` or `experimental_toolCallers`'),
      );
    return;
  }
  if (letsProviderAct(definition)) throw new Unrehearsable('providerTool');
  for (const server of Object.values(definition.mcp ?? {}))
    if (dependsOnScope(server) || ('url' in server && server.authProvider))
      throw new Unrehearsable('mcpLogin');
}

/** If the agent has a model object with the wanted name, returns that object. */
function chooseModel({ step, call }: FoundCall, models: readonly Model[], change: CallChange): Model {
  const find = (name: string): Model | undefined => models.find((one) => modelName(one) === name);
  if (change.model !== undefined) return find(change.model) ?? checkModelName(change.model);
  const { name } = call.entry;
  if (!change.baseline) {
    const first = models[0] ?? requireModel();
    // A first model that the step has never asked may be the change, so no fallback answers for it.
    const wasAsked = step.journal.begun.some((entry) => entry.name === modelName(first));
    return (wasAsked && step.isByFallback(call) ? find(name) : undefined) ?? first;
  }
  if (find(name) === undefined && !Object.hasOwn(PROVIDERS, readProvider(name)))
    throw new Unrehearsable('requestNotRecorded');
  return find(name) ?? name;
}

export function readProvider(model: string): string {
  return model.slice(0, model.indexOf('/'));
}
