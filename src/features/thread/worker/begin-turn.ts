/** Records the start of a turn, with the plan of its task: one step of the agent that answers. */
import { log } from '@temporalio/activity';
import { checkInput } from '../../../activities/agent-activity';
import type { AnyAgent } from '../../../activities/define-agent';
import { isModelAgent } from '../../../activities/definition/model-agent-mark';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { Plan } from '../../../core/task/plan';
import type { SentText, StartedTurn, ThreadState, TurnStart } from '../../../core/thread/records';
import { ANSWER_STEP } from '../../../core/thread/turn';
import {
  DROPPED,
  ID_TAKEN,
  type TurnInput,
  type TurnPlace,
  hashMessage,
} from '../../../core/thread/turn-task';
import { load } from '../../../storage/stored-values';
import { keepOpenedTurn } from '../../../storage/thread/opened-turns';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { ThreadQueue } from '../client/thread-queue';
import type { TurnDependencies } from './dependencies';
import { isTakenBack, withTrustOf } from './notice-turns';
import { refuseFiles } from './refuse-files';
import { type Rewound, rewind } from './rewind';

/** Returns `waits` while an earlier turn is ending or being undone. `runId`: that of the turn's task. */
export async function beginTurn(
  {
    key,
    turn,
    message,
    isRecovered,
  }: Pick<TurnPlace, 'key' | 'turn' | 'message'> & Pick<StartedTurn, 'isRecovered'>,
  { turn: settings, ...task }: TurnInput,
  dependencies: TurnDependencies,
  runId?: string,
): Promise<TurnStart | 'waits'> {
  const { artifacts, agents } = dependencies;
  const { agent: named, budget, beforeAccount } = settings;
  const records = new TurnRecords(artifacts, turn);
  const transcript = new Transcript(artifacts, key);
  const [start, sent, ended, hasUndos] = await Promise.all([
    records.start.read(),
    records.message.read(),
    transcript.state(settings.ended),
    transcript.hasUndos(),
  ]);
  if (start !== undefined) return start;
  if (sent === undefined) {
    log.error(
      `The message of ${turn} is not in this worker's artifact store. Clients and workers must use the same store`,
    );
    return { kind: 'withdrawn', refusal: DROPPED };
  }
  if (message && message.hash !== hashMessage(sent)) return { kind: 'withdrawn', refusal: ID_TAKEN };
  // The store was restored after the start of the task, so the turn may have lost its place.
  if (ended.ended < settings.ended || (message && message.at !== (sent.at ?? 0))) {
    const { turns } = await new ThreadQueue(dependencies, key).open();
    if (!turns.includes(turn)) return { kind: 'withdrawn', refusal: DROPPED };
    const isFirst = turns[0] === turn && (await transcript.state(ended.ended)).ended === ended.ended;
    if (!isFirst) return 'waits';
  }
  if (sent.notice && (await isTakenBack(artifacts, sent.notice)))
    return records.start.write({ kind: 'withdrawn' });
  // The files are checked first, so that a refused message undoes nothing.
  const reader = sent.files.length === 0 ? undefined : await chooseAgent(named, sent, ended, dependencies);
  const refusal = reader && (await refuseFiles(agents.get(reader.agent), sent.files, artifacts));
  if (refusal !== undefined) return records.withdraw(refusal);
  const rewound: Rewound | 'waits' =
    hasUndos || ended.undoing !== undefined || sent.replaces !== undefined
      ? await rewind({ key, turn, agent: named }, sent, ended, dependencies)
      : { state: ended };
  if (rewound === 'waits') return rewound;
  const { state: before, after, keptNotices, replacedWrites } = rewound;
  const { agent, input, keepsInput } = await (sent.notice ? chooseForNotice : chooseAgent)(
    named,
    sent,
    before,
    dependencies,
  );
  const plan: Plan = {
    steps: [{ id: ANSWER_STEP, agent, instruction: 'Answer the message', input }],
    result: ANSWER_STEP,
    sharesKnowledge: true,
  };
  const stored = await records.start.write({
    kind: 'started',
    key,
    agent: named,
    state: { ...withTrustOf(sent, before), ...omitUndefined({ budget, beforeAccount }) },
    task: { ...task, plan },
    isIndexed: true,
    ...omitUndefined({ keepsInput, after, keptNotices, replacedWrites, isRecovered }),
  });
  if (stored.kind === 'started' && runId) keepOpenedTurn(runId, { start: stored, sent });
  return stored;
}

/** Follows an earlier handoff, unless its agent has left the team or cannot read the message. */
async function chooseAgent(
  named: string,
  { text, files }: SentText,
  { handoff }: ThreadState,
  { agents, artifacts }: TurnDependencies,
): Promise<{ readonly agent: string; readonly input: unknown; readonly keepsInput?: true }> {
  // Model agents read the files from the turn's records.
  const inputOf = (agent: AnyAgent | undefined): unknown =>
    files.length === 0 || (agent !== undefined && isModelAgent(agent)) ? text : { text, files };
  const next = handoff?.from === named ? agents.get(handoff.to) : undefined;
  if (handoff !== undefined && next !== undefined) {
    if (await accepts(next, inputOf(next))) return { agent: next.name, input: inputOf(next) };
    const input = await load(artifacts, handoff.input);
    if (isModelAgent(next) && (await accepts(next, input)))
      return { agent: next.name, input, keepsInput: true };
  }
  return { agent: named, input: inputOf(agents.get(named)) };
}

/** The schema and the `prompt` of a model agent are for the user's messages, so it reads a notice from the records. */
const chooseForNotice: typeof chooseAgent = async (named, sent, state, dependencies) => {
  const [heading = ''] = sent.text.split('\n', 1);
  const chosen = await chooseAgent(named, { ...sent, text: heading }, state, dependencies);
  const agent = dependencies.agents.get(chosen.agent);
  return agent && isModelAgent(agent)
    ? { ...chosen, keepsInput: true }
    : chooseAgent(named, sent, state, dependencies);
};

function accepts(agent: AnyAgent, input: unknown): Promise<boolean> {
  return checkInput(agent, input).then(
    () => true,
    () => false,
  );
}
