/** Asks the agent's model whether later work has replaced all open writes. Only a model can tell another hotel from another invoice. */
import { canonicalJson } from '../../core/values/json';
import type { EndedCall } from '../../storage/transcript/ended-call';
import { digest } from '../../util/digest';
import { wording } from '../../util/wording';
import { isOverflow } from '../call/context-overflow';
import type { AskAside } from '../loop/agent-part';
import type { Conversing } from '../loop/transcript';
import type { OpenWrites } from './open-writes';
import { RECOVERY_CONTROLS } from './recovery-controls';
import {
  RECOVERY_INSTRUCTIONS,
  RECOVERY_PLACE,
  type RecoveryFacts,
  type ShownCall,
  buildRecoveryPrompt,
  isClearYes,
} from './recovery-question';

/** The model's answer to the recovery check. */
export interface RecoveryVerdict {
  /** True after a clear yes. */
  readonly isRecovered: boolean;
  /** The name of its record. */
  readonly name: string;
}

type Calls = Pick<OpenWrites, 'open' | 'completed'>;

/** Maximum number of open writes, and of completed ones, in the question. */
const CALLS_MAXIMUM = 20;
/** Maximum number of reads in the question. The latest ones count. */
const READS_MAXIMUM = 10;

/** Returns undefined if the question is too long. The answer is recorded, so the same calls always get the same one. */
export async function askForVerdict(
  conversation: Conversing<unknown>,
  writes: Calls,
  ask: AskAside,
): Promise<RecoveryVerdict | undefined> {
  const { open, completed } = listShownCalls(writes);
  // A yes would cover calls that the model has not seen.
  if (open.length > CALLS_MAXIMUM) return undefined;
  const name = RECOVERY_PLACE + digest(canonicalJson({ open, completed }), 12);
  const prompt = buildRecoveryPrompt({ ...readRequest(conversation), open, completed });
  const isRecovered = await askYesOrNo(ask, name, prompt);
  return isRecovered === undefined ? undefined : { isRecovered, name };
}

/** Returns true if the model gives the opposite answer to each control that needs it. Stops at its first mistake. */
export async function isEarned({ isRecovered, name }: RecoveryVerdict, ask: AskAside): Promise<boolean> {
  for (const control of RECOVERY_CONTROLS.filter((one) => one.isRecovered !== isRecovered)) {
    const prompt = wording(control.prompt, { control: control.name });
    if ((await askYesOrNo(ask, `${name}-${control.name}`, prompt)) !== control.isRecovered) return false;
  }
  return true;
}

/** Returns undefined if the prompt does not fit into the model's context. */
async function askYesOrNo(ask: AskAside, name: string, prompt: string): Promise<boolean | undefined> {
  try {
    return isClearYes(await ask(name, { system: RECOVERY_INSTRUCTIONS, prompt }));
  } catch (error) {
    if (isOverflow(error)) return undefined;
    throw error;
  }
}

/** Returns the calls as the model or a person sees them. Many reads do not displace a write. */
export function listShownCalls({ open, completed }: Calls): Pick<RecoveryFacts, 'open' | 'completed'> {
  const isRead = ({ excerpt }: EndedCall): boolean => excerpt?.read !== undefined;
  const writes = keepEnds(completed.filter((call) => !isRead(call)));
  const shown = new Set([...writes, ...completed.filter(isRead).slice(-READS_MAXIMUM)]);
  return {
    open: withoutEqual(open.map(showCall)),
    completed: completed.filter((call) => shown.has(call)).map(showCall),
  };
}

export function showCall({ name = 'an unknown tool', excerpt }: EndedCall): ShownCall {
  return { name, input: excerpt?.input ?? '', result: excerpt?.result ?? '' };
}

/** Keeps the last try of each call. */
export function withoutEqual(calls: readonly ShownCall[]): ShownCall[] {
  return [...new Map(calls.map((call) => [`${call.name} ${call.input}`, call])).values()];
}

function keepEnds(calls: readonly EndedCall[]): readonly EndedCall[] {
  const half = CALLS_MAXIMUM / 2;
  return calls.length <= CALLS_MAXIMUM ? calls : [...calls.slice(0, half), ...calls.slice(-half)];
}

/** The question leaves out the model's answer, because a false claim of success would argue for a yes. */
function readRequest({ settings, transcript }: Conversing<unknown>): {
  readonly instructions: string;
  readonly request: string;
} {
  const { messages, view } = transcript;
  // After a summary, the messages that it replaces may be missing.
  const said = messages.slice(view.opening).filter((message) => message?.said);
  const asked = [...messages.slice(0, view.opening).filter(({ role }) => role === 'user'), ...said];
  const texts = asked.flatMap(({ content }) =>
    typeof content === 'string'
      ? content
      : content.flatMap((part) => (part.type === 'text' ? part.text : [])),
  );
  const instructions = [settings.instructions ?? []].flat();
  return {
    instructions: instructions.map((one) => (typeof one === 'string' ? one : one.content)).join(' '),
    request: texts.join(' '),
  };
}
