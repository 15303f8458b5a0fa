/**
 * Keeps the message of a page up to date: compares it with the parts of the answer, and writes the chunks between them.
 *
 * 1. The protocol only appends parts, extends texts and updates calls. It cannot take a part back.
 * 2. `useChat` sends an approval only if no other call is open since the last `start-step`. So a call that may ask shares
 *    its step with no later call, and with no earlier one that may wait. The later one is held back until one ends or asks.
 * 3. `onToolCall` runs each call without `providerExecuted`, and the page sends a message again if all those have ended.
 *    So only an open call of a browser tool lacks it.
 * 4. A chunk changes the last call with its id, `addToolOutput` changes all, and `metadata.undone` lists ids. Providers may
 *    reuse ids, so each call of a message gets a distinct one.
 */
import { canonicalJson, valueAt } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import {
  type UiCall,
  type UiPart,
  type UiText,
  hasEnded,
  isCall,
  isText,
  makeCall,
  toolNameOf,
} from '../../../core/streams/ui-part';
import type { MessagePart } from '../../../core/thread/message';
import type { ChatChunk } from './chat-message';

/** A part as the page has it. */
interface Shown {
  part: UiPart;
  /** Number of the UI step that has it. */
  readonly step: number;
  /** The state of a text or a call on the page. */
  state: string;
  runsInBrowser?: boolean;
  /** The id of a call on the page. */
  readonly id?: string | undefined;
}

export interface WriterOptions {
  /** True if the page may get approvals. */
  readonly approves: boolean;
  /** Returns the error of a call as the page gets it. */
  readonly showError: (call: UiCall) => string;
}

export interface EarlierCalls {
  /** The call ids of the earlier answers. */
  readonly ids: ReadonlySet<string>;
  /** Distinguishes the ids of this answer. */
  readonly turnNumber: number;
}

/** Ends the id of a second part for a call. The page gets one if it could not answer the first. */
const COPY_SUFFIX = '#again';
const REUSE_SUFFIX = /#reused-\d+$/;

/** Returns the id that the model gave to a call of the page. */
export function toOriginalId(pageId: string): string {
  const id = pageId.replace(REUSE_SUFFIX, '');
  return id.endsWith(COPY_SUFFIX) ? id.slice(0, -COPY_SUFFIX.length) : id;
}

/** Returns true if a call has this id because its provider has reused the original one. */
export function isRenamed(pageId: string): boolean {
  return REUSE_SUFFIX.test(pageId);
}

/** Gives each call of a stored answer a distinct id. */
export function withDistinctIds(parts: readonly UiPart[]): UiPart[] {
  const taken = new Set<string>();
  return parts.map((part, index) => {
    if (!isCall(part)) return part;
    if (taken.has(part.toolCallId)) return { ...part, toolCallId: `${part.toolCallId}#reused-${index}` };
    taken.add(part.toolCallId);
    return part;
  });
}

/** Returns the ids that the undone calls of a stored answer have among the parts of a page. */
export function listUndoneIds(stored: readonly MessagePart[], shown: readonly UiPart[]): string[] {
  const calls = stored.filter((part) => part.type === 'tool');
  const keys = [...nameParts(calls.map((call) => makeCall(call))).keys()];
  const onPage = nameParts(shown);
  return calls.flatMap((call, index) => {
    const part = onPage.get(keys[index] ?? '') as UiCall | undefined;
    return call.undone ? [(part ?? call).toolCallId] : [];
  });
}

export function mayRunInBrowser(part: UiPart): boolean {
  if (!isCall(part)) return false;
  // A call that is known only from its approval has no traits.
  return part.waitsFor === 'browser' || (Boolean(part.approval) && !part.mayAsk && !hasEnded(part));
}

export class MessageWriter {
  /** The user's responses that the page showed at its request, by the id of the approval. */
  readonly responses = new Map<unknown, boolean>();
  /** Must be set before the page gets a call that it may run. */
  earlier: EarlierCalls | undefined;
  private readonly chunks: object[] = [];
  private readonly shown = new Map<string, Shown>();
  private step = 0;
  /** True if the last response ended right after a `start-step`. */
  private isStepEmpty = false;
  private parts = new Map<string, UiPart>();

  /** `known`: the parts that the page already has. */
  constructor(
    private readonly options: WriterOptions,
    known: readonly UiPart[] = [],
  ) {
    for (const [key, part] of nameParts(known)) {
      const { state = '', providerExecuted } = part as { state?: string; providerExecuted?: unknown };
      const runsInBrowser = isCall(part) && providerExecuted !== true;
      const id = isCall(part) ? part.toolCallId : undefined;
      if (state === 'approval-responded')
        this.responses.set(
          valueAt(part, ['approval', 'id']),
          valueAt(part, ['approval', 'approved']) === true,
        );
      this.isStepEmpty = part.type === 'step-start';
      if (this.isStepEmpty) this.step += 1;
      else
        this.shown.set(key, {
          part,
          step: this.step,
          state,
          runsInBrowser,
          id,
        });
    }
  }

  /** The calls that the page has, with their ids on the page. */
  get calls(): UiCall[] {
    return [...this.shown.values()].flatMap(({ part, id }) =>
      isCall(part) ? [{ ...part, toolCallId: id ?? part.toolCallId }] : [],
    );
  }

  /** Returns the chunks since the last call. */
  take(): ChatChunk[] {
    return this.chunks.splice(0) as ChatChunk[];
  }

  /** Returns false if the page shows something that no longer counts. */
  update(parts: readonly UiPart[]): boolean {
    this.parts = nameParts(parts);
    for (const [key, shown] of this.shown)
      if (!key.includes(COPY_SUFFIX) && !canBecome(shown, this.parts.get(key))) return false;
    let startsStep = false;
    for (const [key, part] of this.parts) {
      const shown = this.shown.get(key);
      if (shown === undefined && startsStep && !this.isStepEmpty) this.startStep();
      if (shown === undefined && part.type !== 'step-start') this.isStepEmpty = false;
      startsStep = part.type === 'step-start';
      if (startsStep || shown?.part === part) continue;
      if (isText(part)) this.writeText(key, part, shown);
      else if (isCall(part)) this.writeCall(key, part, shown);
      else {
        // Only a part with an id can have changed.
        if (shown === undefined || ('id' in part && !isSameJson(shown.part, part))) this.chunks.push(part);
        this.shown.set(key, { part, step: this.step, state: '' });
      }
    }
    return true;
  }

  /** Requests the approval of an open call. */
  ask(call: UiCall, approvalId: string): void {
    const shown = this.focus(call, true);
    if (shown.state === 'input-streaming') this.writeInput(shown, true);
    this.chunks.push({ type: 'tool-approval-request', toolCallId: shown.id, approvalId });
    shown.state = 'approval-requested';
  }

  /** Requests the approval of another run, in the part that the call already has. */
  askAgain(call: UiCall, approvalId: string): void {
    const { shown } = this.findShown(call);
    if (shown?.state === 'approval-responded') shown.state = 'approval-requested';
    this.ask(call, approvalId);
  }

  /** Returns true if the page has already got this call to run. */
  isRunning(call: UiCall): boolean {
    const { shown } = this.findShown(call);
    return shown?.runsInBrowser === true && shown.state === 'input-available';
  }

  /** Returns true if the page has neither got this call to run, nor been asked about it. */
  isUnsent(call: UiCall): boolean {
    return (this.findShown(call).shown?.state ?? 'input-streaming') === 'input-streaming';
  }

  /** Lets the page run an open call of a browser tool. */
  run(call: UiCall): void {
    const shown = this.focus(call, false);
    if (!shown.runsInBrowser || shown.state !== 'input-available') this.writeInput(shown, false);
  }

  /** Ends the open texts, because the next response cannot continue them. */
  endTexts(): void {
    for (const [key, shown] of this.shown)
      if (isText(shown.part)) this.writeText(key, { ...shown.part, state: 'done' }, shown);
  }

  /** Tells the page that its outputs have arrived, so that it does not send them again. */
  confirmOutputs(): void {
    for (const shown of this.shown.values()) {
      const call = shown.part as UiCall;
      if (shown.runsInBrowser && hasEnded(call)) this.writeOutput(shown, String(call.errorText));
    }
  }

  private writeText(id: string, part: UiText, shown: Shown | undefined): void {
    if (shown?.state === 'done') return;
    const { type, text, state } = part;
    const delta = text.slice((shown?.part as UiText | undefined)?.text.length);
    if (shown === undefined) this.chunks.push({ type: `${type}-start`, id });
    if (delta !== '') this.chunks.push({ type: `${type}-delta`, id, delta });
    if (state === 'done') this.chunks.push({ type: `${type}-end`, id });
    this.shown.set(id, { part, step: this.step, state });
  }

  private writeCall(key: string, call: UiCall, known: Shown | undefined): void {
    if (known === undefined && this.mustHold(call)) return;
    const shown = known ?? this.addCall(key, call);
    const before = known?.part as UiCall | undefined;
    const { rawInput = '' } = call;
    const copy = this.shown.get(nameCopy(key));
    if (copy && hasEnded(call)) this.writeCall(nameCopy(key), toCopy(call), copy);
    if (before && hasEnded(before) && (!hasEnded(call) || this.hasSameEnd(shown, call))) return;
    shown.part = call;
    if (call.state === 'input-streaming') {
      const inputTextDelta = rawInput.slice(before?.rawInput?.length);
      if (known === undefined)
        this.chunks.push({ type: 'tool-input-start', ...describe(shown), providerExecuted: true });
      if (inputTextDelta !== '')
        this.chunks.push({ type: 'tool-input-delta', toolCallId: shown.id, inputTextDelta });
      return;
    }
    // A page shows the controls of a browser tool as soon as its input is available.
    if (call.waitsFor === 'browser' && !hasEnded(call))
      return known ? undefined : this.writeWholeInput(shown);
    const isChanged =
      shown.state === 'input-available' && !shown.runsInBrowser && before?.input !== call.input;
    if ((shown.state === 'input-streaming' || isChanged) && shown.step === this.step)
      this.writeInput(shown, true);
    if (call.state !== 'input-available')
      this.writeOutput(shown, call.state === 'output-error' ? this.options.showError(call) : '');
  }

  /** The page finds a call by its id, which a provider may reuse. So an ended call is not written twice. */
  private hasSameEnd(shown: Shown, call: UiCall): boolean {
    const before = shown.part as UiCall;
    const isSame =
      (before.state === call.state && (isOmitted(before) || isSameJson(before.output, call.output))) ||
      this.listCalls(shown.id).at(-1) !== shown;
    if (isSame) shown.part = call;
    return isSame;
  }

  private writeWholeInput(shown: Shown): void {
    const call = shown.part as UiCall;
    this.chunks.push(
      { type: 'tool-input-start', ...describe(shown), providerExecuted: true },
      {
        type: 'tool-input-delta',
        toolCallId: shown.id,
        inputTextDelta: JSON.stringify(call.input ?? {}),
      },
    );
  }

  private writeInput(shown: Shown, providerExecuted: boolean): void {
    const call = shown.part as UiCall;
    this.chunks.push({
      type: 'tool-input-available',
      ...describe(shown),
      input: call.input ?? {},
      providerExecuted,
    });
    shown.state = 'input-available';
    shown.runsInBrowser = !providerExecuted;
  }

  private writeOutput(shown: Shown, errorText: string): void {
    const { id: toolCallId } = shown;
    const { state, output = null, preliminary } = shown.part as UiCall;
    const common = { toolCallId, providerExecuted: true };
    if (state === 'output-available')
      this.chunks.push({
        type: 'tool-output-available',
        ...common,
        output,
        ...omitUndefined({ preliminary }),
      });
    else if (state === 'output-error') this.chunks.push({ type: 'tool-output-error', ...common, errorText });
    else {
      // The type of a denied part requires `approval`.
      if (!shown.state.startsWith('approval-'))
        this.chunks.push({ type: 'tool-approval-request', toolCallId, approvalId: toolCallId });
      this.chunks.push({ type: 'tool-output-denied', toolCallId });
    }
    shown.state = state;
    shown.runsInBrowser = false;
  }

  private mustHold(call: UiCall): boolean {
    const open = this.listOpenCalls().map(({ part }) => part as UiCall);
    if (!this.options.approves || hasEnded(call)) return false;
    return open.some((other) => other.mayAsk || (other.waitsFor && call.mayAsk));
  }

  /** Returns the part of the last step through which the page can answer `call`. `isAlone`: see rule 2. */
  private focus(call: UiCall, isAlone: boolean): Shown {
    const { key, shown } = this.findShown(call);
    const isBlocked = isAlone && this.listOpenCalls().some((other) => other !== shown);
    const isAnswered = isAlone && shown?.state === 'approval-responded';
    if (shown?.step === this.step && !isBlocked && !isAnswered && !hasEnded(shown.part as UiCall))
      return shown;
    if (isBlocked) this.startStep();
    return shown === undefined ? this.addCall(key, call) : this.addCall(nameCopy(key), toCopy(call));
  }

  private findShown(call: UiCall): { readonly key: string; readonly shown: Shown | undefined } {
    const [key = ''] = [...this.parts].find(([, part]) => part === call) ?? [];
    return { key, shown: this.shown.get(nameCopy(key)) ?? this.shown.get(key) };
  }

  private addCall(key: string, call: UiCall): Shown {
    let id = call.toolCallId;
    if (mayRunInBrowser(call) && this.earlier?.ids.has(toOriginalId(id)))
      id += `#reused-${this.earlier.turnNumber}${this.shown.size}`;
    else if (this.listCalls(id).length > 0) id += `#reused-${this.shown.size}`;
    const shown = { part: call, step: this.step, state: 'input-streaming', id };
    this.shown.set(key, shown);
    return shown;
  }

  private listCalls(pageId: string | undefined): Shown[] {
    return [...this.shown.values()].filter(({ id }) => id === pageId);
  }

  private listOpenCalls(): Shown[] {
    return [...this.shown.values()].filter(
      ({ part, step, state }) =>
        step === this.step && isCall(part) && !hasEnded(part) && state !== 'approval-responded',
    );
  }

  private startStep(): void {
    // The page forgets its open texts at the end of a step.
    const hasOpenText = [...this.shown.values()].some(({ state }) => state === 'streaming');
    if (this.step > 0 && !hasOpenText) this.chunks.push({ type: 'finish-step' });
    this.chunks.push({ type: 'start-step' });
    this.step += 1;
  }
}

/** Names each part by its type or id, and by its position among the parts that have the same. */
function nameParts(parts: readonly UiPart[]): Map<string, UiPart> {
  const counts = new Map<string, number>();
  return new Map(
    parts.map((part) => {
      const id = 'data' in part ? (part.id ?? '') : '';
      const kind = isCall(part)
        ? `call:${toolNameOf(part)}:${part.toolCallId.replace(REUSE_SUFFIX, '')}`
        : `${part.type}:${id}`;
      counts.set(kind, (counts.get(kind) ?? 0) + 1);
      return [`${kind}:${counts.get(kind)}`, part];
    }),
  );
}

function nameCopy(key: string): string {
  return key.replace(/:\d+$/, `${COPY_SUFFIX}$&`);
}

function toCopy(call: UiCall): UiCall {
  return { ...call, toolCallId: call.toolCallId + COPY_SUFFIX };
}

/** Returns true if chunks can turn a part of the page into `next`. */
function canBecome({ part, state }: Shown, next: UiPart | undefined): boolean {
  if (part === next) return true;
  if (next === undefined) return false;
  if (isText(part) && isText(next))
    return state === 'done' ? next.text === part.text : next.text.startsWith(part.text);
  if (isCall(part) && isCall(next))
    return (
      next.state !== 'input-streaming' ||
      (state === next.state && (next.rawInput ?? '').startsWith(part.rawInput ?? ''))
    );
  if (isOmitted(part)) return true;
  if ('data' in part && 'data' in next) return part.id !== undefined || isSameJson(part.data, next.data);
  return isSameJson(part, next);
}

/** Returns true if the page has left the large content of a part out of its request. */
function isOmitted(part: UiPart): boolean {
  return 'isOmitted' in part;
}

function describe({ part, id: toolCallId }: Shown): object {
  const call = part as UiCall;
  const { type, title, toolMetadata } = call;
  const dynamic = type === 'dynamic-tool' || undefined;
  return { toolCallId, toolName: toolNameOf(call), ...omitUndefined({ title, toolMetadata, dynamic }) };
}

function isSameJson(one: unknown, other: unknown): boolean {
  return canonicalJson(one ?? null) === canonicalJson(other ?? null);
}
