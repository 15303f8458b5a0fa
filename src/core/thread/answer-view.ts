/**
 * Makes the message of a turn from its output. The chat handler shows the result live, and the worker stores it when the
 * turn ends, so the history is what was streamed.
 *
 * 1. The parts of one answer of a model form a group. The whole answer replaces its pieces, and keeps their order.
 * 2. Delegates answer their caller. The message has only their data parts, and the calls for which they ask the page.
 *    With `showActivity`, each of their calls also has a data part.
 * 3. Items may come twice, from an attempt and from its records.
 */
import { assertNever, canonicalJson, parseJson, valueAt } from '../values/json';
import type { AnswerItem, ChatEvent, DataItem, PieceItem, StreamItem, ToolOutcome } from '../streams/entry';
import {
  type StreamedPart,
  type UiCall,
  type UiPart,
  UNKNOWN_TOOL,
  endCall,
  hasEnded,
  isCall,
  isText,
  makeCall,
  toolNameOf,
} from '../streams/ui-part';
import { listBrowserCalls } from './browser-calls';
import { type PartGroup, type StoredGroup, finishAnswer } from './finish-answer';
import type { ThreadMessage } from './message';
import { DelegateActivity } from './delegate-activity';

export type AskedEvent = Extract<ChatEvent, { readonly type: 'question' }>;

export function formatApprovalId({ hash, step }: AskedEvent): string {
  return `${hash}:${step}`;
}

export class AnswerView {
  private groups = new Map<string, PartGroup>();
  /** The caller of each step that does not answer the user. */
  private readonly hidden = new Map<string, string>();
  /** The groups of data parts, by block and by type and id. */
  private readonly data = new Map<string, PartGroup>();
  /** Characters so far, by type and answer. */
  private readonly lengths = new Map<string, number>();
  private transient: StreamedPart[] = [];
  /** Ids of the calls that have asked for an approval. */
  private readonly approvals = new Set<string>();
  /** The last approval that each step has asked for. */
  private readonly lastApprovals = new Map<string, AskedEvent>();
  private readonly activity = new DelegateActivity((step, item) => this.addData(step, item));

  /** `approver`: present if the reader answers approvals, and therefore sees the calls of delegates that need one. */
  constructor(private readonly approver?: { readonly ofDelegates: boolean }) {}

  /** Returns a view that only lacks {@link finish}. */
  static fromGroups(groups: readonly StoredGroup[]): AnswerView {
    const view = new AnswerView();
    for (const [index, { parts, ...group }] of groups.entries())
      view.groups.set(String(index), {
        ...group,
        parts: new Map(parts.map((part, at) => [String(at), part])),
      });
    return view;
  }

  toGroups(): StoredGroup[] {
    return [...this.groups.values()].map((group) => ({ ...group, parts: [...group.parts.values()] }));
  }

  get parts(): UiPart[] {
    return [...this.groups.values()].flatMap(({ step, kind, parts, isHeld }): UiPart[] => {
      const all = [...parts.values()];
      const isHidden = this.hidden.has(step) ? kind !== 'data' && kind !== 'asked' : isHeld;
      const shown = isHidden ? [] : all;
      return kind === 'data' || shown.length === 0 ? shown : [{ type: 'step-start' }, ...shown];
    });
  }

  /** Returns the transient parts since the last call. */
  takeTransient(): StreamedPart[] {
    return this.transient.splice(0);
  }

  add(event: ChatEvent): void {
    const { step } = event;
    this.activity.add(event);
    if (event.type === 'question') return this.addQuestion(event);
    if (event.type === 'step') {
      const { caller, handoff, state } = event;
      if (caller !== undefined && (!handoff || this.hidden.has(caller))) this.hidden.set(step, caller);
      // A delegate that no model has called has no other result.
      if (state === 'completed' && caller !== undefined) this.endCall(caller, step, {});
      return;
    }
    const whole = new Set(event.items.flatMap((item) => (item.type === 'answer' ? [item.id] : [])));
    for (const [id, { kind, step: own }] of event.after ? this.groups : []) {
      const isDiscarded = kind === 'pieces' ? !whole.has(id) : kind === 'output' && event.after === 'retry';
      if (own === step && isDiscarded) this.groups.delete(id);
    }
    for (const item of event.items) this.addItem(step, item);
  }

  /** Makes the message agree with the recorded answer, and ends all its parts. */
  finish(answer: Pick<ThreadMessage, 'parts' | 'failure' | 'stopReason' | 'unfinished'> | undefined): void {
    this.activity.finish();
    const groups = finishAnswer([...this.groups.values()], answer, (step) => !this.hidden.has(step));
    this.groups = new Map(groups.map((group, index) => [String(index), group]));
  }

  /** Returns the open call with this id after `change`. `answer`: the id of its answer, if that is known. */
  changeCall(
    step: string,
    toolCallId: string,
    change: (call: UiCall) => UiCall,
    answer?: string,
  ): UiCall | undefined {
    for (const group of answer ? [this.groups.get(answer)] : [...this.groups.values()].toReversed()) {
      for (const [slot, part] of group?.step === step ? group.parts : []) {
        if (!isCall(part) || part.toolCallId !== toolCallId || hasEnded(part)) continue;
        const changed = change(part);
        group?.parts.set(slot, changed);
        if (this.hidden.has(step)) this.replaceCall(part, changed);
        return changed;
      }
    }
    return undefined;
  }

  /** Returns the last approval of a step, if it is about `call`. */
  findApproval(step: string, call: UiCall): AskedEvent | undefined {
    const asked = this.lastApprovals.get(step);
    if (call.approval) return asked;
    // A call lacks its approval if its agent does not stream and the reader approves nothing.
    const subject = ['toolCallId', 'tool', 'input'].map((field) => valueAt(asked?.about, [field]) ?? null);
    const own = [call.toolCallId, toolNameOf(call), call.input ?? null];
    return canonicalJson(subject) === canonicalJson(own) ? asked : undefined;
  }

  /** A delegate's call that the page shows is in two groups: its answer and its question. */
  private replaceCall(call: UiPart, changed: UiCall): void {
    for (const { parts } of this.groups.values())
      for (const [slot, part] of parts) if (part === call) parts.set(slot, changed);
  }

  private addItem(step: string, item: StreamItem): void {
    switch (item.type) {
      case 'text':
      case 'reasoning':
      case 'input':
      case 'output':
        return this.addPiece(step, item);
      case 'content': {
        const { kind, parts } = this.openGroup(item.id, step, 'pieces');
        return kind === 'pieces' && !this.isRepeated(step, item.part)
          ? void parts.set(item.slot, item.part)
          : undefined;
      }
      case 'answer':
        return this.addAnswer(step, item);
      case 'discard':
        return this.discard(item.id);
      case 'data':
        return this.addData(step, item);
      case 'update': {
        const { id, toolCallId, input, output } = item;
        const change =
          'input' in item ? { input } : ({ state: 'output-available', output, preliminary: true } as const);
        return void this.changeCall(
          this.findOwner(step, id),
          toolCallId,
          (call) => ({ ...call, ...change }),
          id,
        );
      }
      case 'result':
        return this.endCall(
          this.findOwner(step, item.id),
          item.toolCallId,
          item,
          item.isDeferred || this.findProviderCall(step, item.toolCallId) ? '' : item.id,
        );
    }
    return assertNever(item);
  }

  /** A whole answer keeps its calls, which may have run. It also keeps its group, so that its record does not add it again. */
  private discard(id: string): void {
    const group = this.groups.get(id);
    if (group?.kind !== 'answer') return void this.groups.delete(id);
    for (const [slot, part] of group.parts) if (isText(part)) group.parts.delete(slot);
  }

  /** The step of a tool with `compensate` knows no answer, and reports on a call of its caller. */
  private findOwner(step: string, answer: string): string {
    return answer === '' ? (this.hidden.get(step) ?? step) : step;
  }

  private endCall(step: string, toolCallId: string, outcome: ToolOutcome, answer?: string): void {
    const { output } = outcome;
    // The output of a delegate comes from the prompt, which has objects and lists as JSON text.
    const isJson = typeof output === 'string' && /^[[{]/.test(output);
    const end = (call: UiCall): UiCall =>
      endCall(call, isJson && call.waitsFor === 'agent' ? { output: parseJson(output, output) } : outcome);
    this.changeCall(step, toolCallId, end, answer);
  }

  private addPiece(step: string, { type, id, at, text, slot, isLast }: PieceItem): void {
    const length = this.lengths.get(type + id) ?? 0;
    // After a gap in an answer, the whole answer brings the rest.
    if (at < length || (at > length && type !== 'output')) return;
    this.lengths.set(type + id, at + text.length);
    if (type === 'output' && slot !== undefined)
      return void this.transient.push({
        type: 'data-progress',
        data: { toolCallId: slot, text },
        transient: true,
      });
    const { kind, parts } = this.openGroup(id, step, type === 'output' ? 'output' : 'pieces');
    if (kind === 'answer') return;
    const key = slot ?? type;
    const before = parts.get(key);
    if (type === 'input') {
      if (before && isCall(before)) parts.set(key, { ...before, rawInput: (before.rawInput ?? '') + text });
      return;
    }
    const all = (before && isText(before) ? before.text : '') + text;
    const state = isLast ? 'done' : 'streaming';
    if (all !== '') parts.set(key, { type: type === 'output' ? 'text' : type, text: all, state });
  }

  private addAnswer(step: string, answer: AnswerItem): void {
    const { id, calls } = answer;
    if (this.groups.get(id)?.kind === 'answer') return;
    const texts = (['reasoning', 'text'] as const).filter((type) => answer[type] !== '');
    const all = answer.parts ?? [
      ...texts.map((type): UiPart => ({ type, text: answer[type], state: 'done' })),
      ...calls.map((call) => makeCall(call, UNKNOWN_TOOL)),
    ];
    const continues = answer.continues ?? (answer.parts === undefined && calls.length > 0);
    const parts = new Map(
      sortAsStreamed(all, this.groups.get(id))
        .filter((part) => !this.isRepeated(step, part))
        .map((part, index) => [String(index), part]),
    );
    for (const [slot, part] of parts) if (isCall(part)) parts.set(slot, this.joinAsked(step, part));
    // The page already shows a call for which a provider has asked.
    const isAsked = [...parts.values()].some((part) => isCall(part) && part.approval);
    this.groups.set(id, {
      step,
      kind: 'answer',
      parts,
      continues,
      isHeld: answer.isHeld === true && !continues && !isAsked,
    });
  }

  /** OpenAI repeats an approved call in its next answer. The result belongs to the first part. */
  private isRepeated(step: string, part: UiPart): boolean {
    return isCall(part) && this.findProviderCall(step, part.toolCallId) !== undefined;
  }

  /** Returns the open call with this id, if its provider has asked for an approval. The agent's own tools have `mayAsk`. */
  private findProviderCall(step: string, toolCallId: string): UiCall | undefined {
    const open = this.approvals.has(toolCallId)
      ? this.changeCall(step, toolCallId, (call) => call)
      : undefined;
    return open?.type === 'dynamic-tool' && !open.mayAsk && !open.waitsFor ? open : undefined;
  }

  /** Joins a call of an answer with the part that its question has added before. */
  private joinAsked(step: string, call: UiCall): UiCall {
    for (const { parts } of this.listAsked(step)) {
      const asked = parts.get(call.toolCallId) as UiCall | undefined;
      if (asked === undefined || hasEnded(asked) || toolNameOf(asked) !== toolNameOf(call)) continue;
      const joined = { ...call, ...(asked.approval && { approval: asked.approval }) };
      if (this.hidden.has(step)) parts.set(call.toolCallId, joined);
      else parts.delete(call.toolCallId);
      return joined;
    }
    return call;
  }

  private listAsked(step: string): PartGroup[] {
    return [...this.groups.values()].filter((group) => group.kind === 'asked' && group.step === step);
  }

  private addData(step: string, { id: block, part }: DataItem): void {
    if ('transient' in part && part.transient) return void this.transient.push(part);
    const name = 'id' in part ? JSON.stringify([part.type, part.id]) : block;
    const named = this.data.get(name);
    const isCurrent = valueAt(named?.parts.get(''), ['id']) === valueAt(part, ['id']);
    const group = (isCurrent ? named : undefined) ?? this.openGroup(block, step, 'data');
    this.data.set(name, group);
    group.parts.set('', part);
  }

  private addQuestion(event: AskedEvent): void {
    const { step, hash, caller = step, toolCallId, agent, about } = event;
    this.transient = [];
    for (const call of listBrowserCalls(event))
      this.addAsked(step, hash, makeCall(call, { waitsFor: 'browser' }), true);
    if (toolCallId === undefined && event.caller === undefined) return;
    this.lastApprovals.set(step, event);
    this.approvals.add(toolCallId ?? step);
    const isShown = this.approver !== undefined && (event.caller === undefined || this.approver.ofDelegates);
    const tool = valueAt(about, ['tool']);
    const call = makeCall({
      toolCallId: toolCallId ?? step,
      tool: typeof tool === 'string' ? tool : agent,
      input: valueAt(about, ['input']),
    });
    this.addAsked(caller, hash, { ...call, approval: { id: formatApprovalId(event) } }, isShown);
  }

  /** Notes that a question is about `call`. Adds the call if its agent has not streamed it. */
  private addAsked(step: string, hash: string, call: UiCall, isShown: boolean): void {
    const { toolCallId, approval, input } = call;
    const open = this.changeCall(step, toolCallId, (one) => one);
    const isAsked = open && this.listAsked(step).some(({ parts }) => parts.get(toolCallId) === open);
    // The calls of an agent that does not stream stay open until it ends, and a later call may reuse an id.
    const streams = [...this.groups.values()].some((group) => group.kind === 'answer' && group.step === step);
    const isOther = isAsked && !streams && !isSameCall(open, call);
    const known = isOther
      ? undefined
      : this.changeCall(step, toolCallId, (one) => ({ ...one, ...(approval ? { approval } : { input }) }));
    if (isShown && (known === undefined || (this.hidden.has(step) && !isAsked)))
      this.openGroup(`${step}/${hash}`, step, 'asked').parts.set(toolCallId, known ?? call);
  }

  private openGroup(id: string, step: string, kind: PartGroup['kind']): PartGroup {
    const group = this.groups.get(id) ?? { step, kind, parts: new Map() };
    this.groups.set(id, group);
    return group;
  }
}

/** A record orders texts by their start, but a page has placed each at its first word, and cannot move it. */
function sortAsStreamed(parts: readonly UiPart[], pieces: PartGroup | undefined): readonly UiPart[] {
  const rest = [...parts];
  const streamed: UiPart[] = [];
  for (const piece of pieces?.parts.values() ?? []) {
    const index = rest.findIndex((part) => isPieceOf(piece, part));
    if (index >= 0) streamed.push(...rest.splice(index, 1));
  }
  return [...streamed, ...rest];
}

function isPieceOf(piece: UiPart, part: UiPart): boolean {
  if (isCall(piece) && isCall(part)) return piece.toolCallId === part.toolCallId;
  return piece.type === part.type;
}

function isSameCall(one: UiCall, other: UiCall): boolean {
  const describe = (call: UiCall): string => canonicalJson([toolNameOf(call), call.input ?? null]);
  return describe(one) === describe(other) && (!other.approval || one.approval?.id === other.approval.id);
}
