/** Makes the instructions and tools of the local agent for a recorded step. Its calls share them, as they did in the step. */
import type { AgentContext } from '../../../activities/agent-context';
import { findRoleRules } from '../../../core/prompts/role-texts';
import type { StoredFolder } from '../../../core/values/stored-folder';
import { readBallotStep } from '../../../core/task/vote';
import { type OpenedAgent, openAgent } from '../../../models/act';
import { modelName } from '../../../models/providers/model-object';
import { type CheckedCall, readParsedInput, runsInstructions } from './check-call';
import { findChangedOpening } from './check-opening';
import { Recent } from './recent';
import { RecordedClock } from './recorded-clock';
import { runAtRecordedTime } from './recorded-time';
import type { AnsweredCall, StepRecord } from './step-record';

export type LocalConversation = OpenedAgent<unknown, unknown>['conversation'] & {
  readonly madeAt: number;
  /** Present if the agent would begin the conversation with other messages. */
  readonly changedOpening?: string | undefined;
};

/** The definitions of tools do not depend on the files, so this version is never read. */
const NO_FILES: StoredFolder = { type: 'folder', files: 0, artifact: `sha256:${'0'.repeat(64)}`, bytes: 0 };
const CHANGES_KEPT = 8;

const opened = new WeakMap<object, WeakMap<StepRecord, Recent<string, LocalConversation>>>();

export function openLocalConversation(
  call: CheckedCall,
  makeContext: () => AgentContext,
): Promise<LocalConversation> {
  const { local, step, change, model } = call;
  const ofAgent =
    opened.get(local.definition) ?? new WeakMap<StepRecord, Recent<string, LocalConversation>>();
  const ofStep = ofAgent.get(step) ?? new Recent<string, LocalConversation>(CHANGES_KEPT);
  opened.set(local.definition, ofAgent.set(step, ofStep));
  return ofStep.read(JSON.stringify([change, modelName(model)]), async () => ({
    ...(await runAtRecordedTime(
      await step.readResult('instructions', call.call.entry),
      (clock) => open(call, makeContext(), clock),
      ({ settings }) => JSON.stringify(settings.instructions) ?? '',
    )),
    changedOpening: change.baseline ? undefined : await findChangedOpening(call, makeContext),
  }));
}

async function open(
  { agent, local, step, call, change, prepared, model }: CheckedCall,
  context: AgentContext,
  clock: RecordedClock,
): Promise<LocalConversation> {
  const { definition, factory, space } = local;
  // The recorded instructions later replace the text of a baseline.
  const text =
    change.baseline && typeof definition.instructions === 'function' ? 'baseline' : change.instructions;
  // `prepare` has already run. The options for `reasoningEffort` depend on the model of the rehearsal.
  const settings = 'agent' in definition ? prepared : { ...prepared, model };
  const changed = {
    ...local,
    definition: {
      ...definition,
      prepare: () => settings,
      ...(typeof definition.instructions === 'function' && {
        instructions: clock.bind(definition.instructions),
      }),
      ...(text !== undefined && { instructions: () => text }),
    },
    // The description of a tool may be a function.
    factory: { ...factory, open: new RecordedClock([step.startedAt]).bind(factory.open) },
    space: space && { ...space, from: () => NO_FILES },
  };
  const input = runsInstructions(local, change) ? await readParsedInput(agent, step, clock) : undefined;
  const { conversation } = await openAgent(changed, input, context);
  const system = [...conversation.system, ...(await readVotersRules(step, call))];
  return { ...conversation, system, madeAt: Date.now() };
}

/** Returns the rules that a voter's call had. Calls of earlier releases had none. */
async function readVotersRules(step: StepRecord, { entry }: AnsweredCall): Promise<string[]> {
  if (readBallotStep(step.work.step) === undefined || entry.system === undefined) return [];
  const rules = findRoleRules((await step.readInstructions(entry)).join('\n\n'));
  return rules === undefined ? [] : [rules];
}
