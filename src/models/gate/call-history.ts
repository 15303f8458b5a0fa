/**
 * The calls before a new one: those that the step inherits from other turns and calls, of the agents that have handed the
 * conversation over, of earlier answers, and of the same answer. All come from records.
 */
import type { ModelMessage } from 'ai';
import type { ReplacedWrite } from '../../core/thread/replaced-write';
import { valueAt } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { LoopState } from '../../storage/transcript/entries';
import { decodeOutcome } from '../../storage/transcript/stored-call';
import { withoutMarks } from '../../util/untrusted';
import { parseShown } from '../loop/open-step';
import type { AttemptState } from '../../activities/attempt/attempt-state';
import type { CallLog, SettledCall } from '../loop/call-log';
import { type RightsResolver, type CallRights, isGuardedWrite } from '../tools/call-rights';
import type { RecordedOutput, ToolWorkspace } from '../tools/tool-types';
import { type HandedEntry, type HandedHistory, selectForHandoff } from './handed-history';
import { toInheritedCall } from './inherited-writes';
import type { EarlierCall, History } from './types';
import { hashInput, isToolCallKey, mayHaveChanged } from './writes';

export interface HistorySource {
  readonly transcript: { readonly messages: readonly ModelMessage[]; readonly state: LoopState };
  /** The unanswered writes of the previous turn, and the writes of replaced turns and of a delegate's earlier calls. */
  readonly replacedWrites: readonly ReplacedWrite[];
  /** The calls of the agents that have handed the conversation over. */
  readonly handed: readonly HandedEntry[];
  /** The agent's option. */
  readonly parallelWrites?: boolean | undefined;
  readonly rights: RightsResolver;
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
  /** See {@link ReplacedWrite.callee}. */
  readonly callee: string;
  readonly rights: CallRights;
}

/** A completed write that equals no other call. */
const OTHER_WRITE: EarlierCall = { input: '', outcome: { kind: 'completed' }, isWrite: true };

/** Differs from the hash of every input. */
const NEW_INPUT = 'new';

export class CallHistory {
  /** The results that this attempt has delivered, by the tool's name and the input's hash. `answer`: as in the log. */
  private readonly results = new Map<string, { readonly answer: number; readonly result: RecordedOutput }>();
  /** The entries of the log, each described only once. */
  private readonly own: EarlierCall[] = [];

  constructor(
    private readonly tools: CallState,
    private readonly source: HistorySource,
  ) {}

  /** Returns true if a call must not overlap with any other. */
  runsAlone(rights: CallRights): boolean {
    return isGuardedWrite(rights) && this.source.parallelWrites !== true;
  }

  /**
   * Returns one history per earlier call that a new call of a tool could equal. In each, another write has followed. The
   * last history is that of a call which equals none.
   */
  listWorstCases(name: string): History[] {
    const rights = this.source.rights.resolveTool(name);
    if (!isGuardedWrite(rights)) return [];
    const replaced = this.source.replacedWrites.map((write) => ({ ...toInheritedCall(write), name }));
    const calls = [...replaced, ...this.listEnded()];
    const common = { isWrite: true, isOwnData: rights.writes !== 'outside', waited: [], messageAt: 0 };
    const equal = calls
      .filter((call) => call.name === name)
      .map((call) => ({ ...common, input: call.input, calls: [call, OTHER_WRITE] }));
    return [...equal, { ...common, input: NEW_INPUT, calls }];
  }

  /** Returns true if a write of this step has made the inherited results stale. A delegate cannot see that write. */
  hasOutdatedReplaced({ calls }: History): boolean {
    const { length } = this.source.replacedWrites;
    return length > 0 && calls.slice(length).some(mayHaveChanged);
  }

  read({ name, input, identity, callee, rights }: ComparedCall, waited: readonly EarlierCall[]): History {
    const hash = hashInput(input);
    const workspace = this.tools.workspace?.version.artifact;
    const replaced = this.source.replacedWrites.map(
      (write): EarlierCall => ({
        ...toInheritedCall(write),
        ...(write.callee === callee && { name }),
        ...(write.identity === identity && { name, input: hash }),
        ...omitUndefined({ workspace }),
      }),
    );
    const ofCaller = this.tools.attempt.followsWrite ? [OTHER_WRITE] : [];
    const inherited = [...replaced, ...ofCaller, ...this.listHanded()];
    const { messageAt } = this.source.transcript.state;
    return {
      isWrite: isGuardedWrite(rights),
      isOwnData: rights.writes !== 'outside',
      input: hash,
      workspace,
      calls: inherited.concat(this.listOwn(), waited),
      waited,
      messageAt: messageAt === undefined ? 0 : inherited.length + messageAt,
    };
  }

  /** Returns the history of a handoff, which is no write and equals no call. */
  readForHandoff(name: string, rights: CallRights, waited: readonly EarlierCall[]): History {
    const history = this.read({ name, input: null, identity: '', callee: '', rights }, waited);
    return { ...history, input: NEW_INPUT };
  }

  /** Also drops the results that a later answer has made stale. No call reuses those, and they may have pictures. */
  keepResult(
    { name, input, rights }: Omit<ComparedCall, 'identity' | 'callee'>,
    { output, modelOutput }: RecordedOutput,
  ): void {
    if (!isGuardedWrite(rights)) return;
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
    return this.source.handed.map((entry): EarlierCall => {
      const {
        agent: caller,
        name,
        input,
        isWrite,
        isTolerated,
        followsYes,
        key,
        hasReadKey,
        ...stored
      } = entry;
      // A tool of one agent may have the name of another agent's delegate.
      const isOfSameKind = key !== undefined && isToolCallKey(key) !== this.source.isDelegate(name);
      const kept = omitUndefined({
        key: isOfSameKind ? key : undefined,
        hasReadKey: isOfSameKind || key === undefined ? hasReadKey : undefined,
      });
      return {
        name,
        input,
        outcome: decodeOutcome({ ...stored, ...kept }),
        isWrite,
        writesOutside: this.source.rights.resolveTool(name).writes === 'outside',
        ...omitUndefined({
          workspace: workspace?.version.artifact,
          isOfOtherAgent: caller !== agent || undefined,
          isTolerated,
          followsYes,
        }),
      };
    });
  }

  listForHandoff(): HandedHistory {
    const { handed, transcript } = this.source;
    const own = selectForHandoff(this.listOwn(), this.tools.agent, transcript.state.messageAt);
    return { earlier: handed, own };
  }

  private listOwn(): readonly EarlierCall[] {
    for (const call of this.tools.log.calls.slice(this.own.length)) this.own.push(toEarlierCall(call));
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

/** Returns a call of the log as the gate sees it. */
export function toEarlierCall(call: SettledCall & { readonly answer?: number }): EarlierCall {
  const { name, input, outcome, answer, workspace, rights, hasOnlyRead, followsYes } = call;
  const { writes, isDeclared } = rights;
  // All entries have the same fields, and so one shape in V8. That speeds up every scan of the history.
  return {
    name: isDeclared ? name : undefined,
    input,
    outcome,
    answer,
    workspace,
    followsYes,
    // An undeclared tool may be a misspelled write.
    isWrite: !isDeclared || (writes !== 'nothing' && !hasOnlyRead),
    writesOutside: !hasOnlyRead && (!isDeclared || writes === 'outside'),
    isTolerated: isDeclared && (rights.isTolerated || writes === 'ownData'),
  };
}

/** After a summary, the messages that it replaces may be missing. */
function listParts(message: ModelMessage | undefined): Exclude<ModelMessage['content'], string>[number][] {
  return message === undefined || typeof message.content === 'string' ? [] : message.content;
}
