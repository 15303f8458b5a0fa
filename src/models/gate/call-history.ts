/**
 * The calls before a new one: those of the turns that this turn replaces, of the agents that have handed the
 * conversation over, of earlier answers, and of the same answer. All come from records.
 */
import type { ModelMessage } from 'ai';
import type { ReplacedWrite } from '../../core/thread/replaced-write';
import { valueAt } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { EndedCall, LoopState } from '../../storage/transcript/entries';
import { withoutMarks } from '../../util/untrusted';
import { parseShown } from '../loop/open-step';
import type { AttemptState } from '../../activities/attempt/attempt-state';
import type { CallLog } from '../loop/call-log';
import type { RecordedOutput, ToolWorkspace } from '../tools/tool-types';
import { type HandedEntry, type HandedHistory, selectForHandoff } from './handed-history';
import type { EarlierCall, History } from './types';
import { hashInput, isToolCallKey, mayHaveChanged } from './writes';

export interface HistorySource {
  readonly transcript: { readonly messages: readonly ModelMessage[]; readonly state: LoopState };
  readonly replacedWrites: readonly ReplacedWrite[];
  /** The calls of the agents that have handed the conversation over. */
  readonly handed: readonly HandedEntry[];
  /** The agent's option. */
  readonly parallelWrites?: boolean | undefined;
  /** Returns undefined for an undeclared tool. */
  readonly describe: (name: string) => Pick<EarlierCall, 'isWrite' | 'isTolerated'> | undefined;
  readonly isDelegate: (name: string) => boolean;
}

/** The fields of `ToolRun` that have earlier calls. */
interface CallState {
  readonly attempt: AttemptState;
  readonly agent: string;
  readonly log: CallLog;
  readonly workspace: ToolWorkspace | undefined;
}

/** A call, with the name under which a replaced turn lists an equal one. */
export interface ComparedCall {
  readonly name: string;
  readonly input: unknown;
  readonly identity: string;
}

export class CallHistory {
  /** The results that this attempt has delivered, by the tool's name and the input's hash. `answer`: as in the log. */
  private readonly results = new Map<string, { readonly answer: number; readonly result: RecordedOutput }>();
  /** The entries of the log, each described only once. */
  private readonly own: EarlierCall[] = [];

  constructor(
    private readonly tools: CallState,
    private readonly source: HistorySource,
  ) {}

  isWrite(name: string): boolean {
    return this.source.describe(name)?.isWrite === true;
  }

  /** Returns true if a call of this tool must not overlap with any other. */
  runsAlone(name: string): boolean {
    return this.isWrite(name) && this.source.parallelWrites !== true;
  }

  /** Returns true if a call of this tool may turn out to be a repeat. */
  mayRepeat(name: string): boolean {
    const hasRun = (call: EarlierCall): boolean =>
      call.name === name && (call.outcome === 'done' || (call.isUncertain ?? call.isPartlyDone ?? false));
    return this.isWrite(name) && (this.source.replacedWrites.length > 0 || this.listEnded().some(hasRun));
  }

  /** Returns true if a write of this turn has made the results of the replaced turns stale. A delegate cannot see that write. */
  hasOutdatedReplaced({ calls }: History): boolean {
    const { length } = this.source.replacedWrites;
    return length > 0 && calls.slice(length).some(mayHaveChanged);
  }

  read({ name, input, identity }: ComparedCall, waited: readonly EarlierCall[]): History {
    const hash = hashInput(input);
    const workspace = this.tools.workspace?.version.artifact;
    const replaced = this.source.replacedWrites.map(
      (write): EarlierCall => ({
        ...(write.identity === identity ? { name, input: hash } : { input: '' }),
        outcome: write.outcome === 'completed' ? 'done' : 'failed',
        isWrite: true,
        ...omitUndefined({
          workspace,
          key: write.key,
          lasting: write.outcome === 'threw' || undefined,
          isUncertain: write.outcome === 'unknown' || undefined,
        }),
      }),
    );
    const ofCaller: EarlierCall[] = this.tools.attempt.followsWrite
      ? [{ input: '', outcome: 'done', isWrite: true }]
      : [];
    const inherited = [...replaced, ...ofCaller, ...this.listHanded()];
    const { messageAt } = this.source.transcript.state;
    return {
      isWrite: this.isWrite(name),
      input: hash,
      workspace,
      calls: inherited.concat(this.listOwn(), waited),
      waited,
      messageAt: messageAt === undefined ? 0 : inherited.length + messageAt,
    };
  }

  /** Adds what the agent's settings say about a call's tool. */
  complete(call: Omit<EndedCall, 'answer'>): EarlierCall {
    const traits = call.name === undefined ? undefined : this.source.describe(call.name);
    if (traits === undefined) {
      // An undeclared tool may be a misspelled write.
      const { name: _name, ...unnamed } = call;
      return { ...unnamed, isWrite: true };
    }
    // A spread would give each entry its own shape in V8, which slows every scan of the history.
    return Object.assign({}, call, traits, { isWrite: traits.isWrite && !call.hasOnlyRead });
  }

  /** Also drops the results that a later answer has made stale. No call reuses those, and they may have pictures. */
  keepResult(name: string, input: unknown, { output, modelOutput }: RecordedOutput): void {
    if (!this.isWrite(name)) return;
    const changedAt = this.tools.log.calls[this.listOwn().findLastIndex(mayHaveChanged)]?.answer ?? 0;
    for (const [key, { answer }] of this.results) if (answer < changedAt) this.results.delete(key);
    const result = omitUndefined({ output, modelOutput });
    this.results.set(`${name} ${hashInput(input)}`, { answer: this.tools.log.calls.length, result });
  }

  /** Returns the result of the latest equal call. Undefined if a summary or a handoff has left only its text. */
  findResult({ name, input, identity }: ComparedCall): RecordedOutput | undefined {
    const hash = hashInput(input);
    const ofReplacedTurn = this.source.replacedWrites.findLast(
      (write) => write.identity === identity,
    )?.result;
    return this.results.get(`${name} ${hash}`)?.result ?? this.findShown(name, hash) ?? ofReplacedTurn;
  }

  /** Returns the calls of this conversation, including those before a handoff. */
  listEnded(): EarlierCall[] {
    return this.listHanded().concat(this.listOwn());
  }

  listHanded(): EarlierCall[] {
    const { agent, workspace } = this.tools;
    return this.source.handed.map(({ agent: caller, key, ...call }): EarlierCall => {
      // A tool of one agent may have the name of another agent's delegate.
      const isOfSameKind =
        key !== undefined && isToolCallKey(key) !== this.source.isDelegate(call.name ?? '');
      const facts = omitUndefined({
        key: isOfSameKind ? key : undefined,
        workspace: workspace?.version.artifact,
        isOfOtherAgent: caller !== agent || undefined,
      });
      return { ...call, ...facts };
    });
  }

  listForHandoff(): HandedHistory {
    const { handed, transcript } = this.source;
    const own = selectForHandoff(this.listOwn(), this.tools.agent, transcript.state.messageAt);
    return { earlier: handed, own };
  }

  private listOwn(): readonly EarlierCall[] {
    for (const call of this.tools.log.calls.slice(this.own.length)) this.own.push(this.complete(call));
    return this.own;
  }

  /** Later attempts do not get the result of a step, so it comes from the text that the model has read. */
  private findShown(name: string, hash: string): RecordedOutput | undefined {
    const { messages } = this.source.transcript;
    for (let index = messages.length - 1; index > 0; index -= 1) {
      const equal = listParts(messages[index - 1]).filter(
        (part) => part.type === 'tool-call' && part.toolName === name && hashInput(part.input) === hash,
      );
      for (const part of listParts(messages[index]).toReversed()) {
        if (part.type !== 'tool-result' || part.toolName !== name || part.output.type !== 'text') continue;
        if (!equal.some((call) => valueAt(call, ['toolCallId']) === part.toolCallId)) continue;
        const { value } = part.output;
        return { output: parseShown(value), modelOutput: { type: 'text', value: withoutMarks(value) } };
      }
    }
    return undefined;
  }
}

/** After a summary, the messages that it replaces may be missing. */
function listParts(message: ModelMessage | undefined): Exclude<ModelMessage['content'], string>[number][] {
  return message === undefined || typeof message.content === 'string' ? [] : message.content;
}
