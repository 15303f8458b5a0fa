/** Matches the calls that a caller makes with those that its task has recorded, and collects the new ones. */
import { CALLS_MAXIMUM, tooManyCalls } from '../../core/delegation/call-limits';
import type { CallOrigin, CallRecord, Wait } from '../../core/delegation/types';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError, fieldError } from '../../core/errors/failures';
import { canonicalJson } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { strictJson } from '../../core/values/strict-json';
import type { Step } from '../../core/task/plan';
import { type AgentLike, checkAgents, makeStep } from '../tasks/step';
import type { HandoffOptions, VoteCallOptions, MapOptions } from './call';
import { ADDRESSES_MAXIMUM, type Provenance } from '../../core/task/author';
import { findAddresses, hashAddress } from '../../util/web-addresses';
import { digest } from '../../util/digest';
import type { Task } from '../tasks/define-task';
import { isTask } from '../tasks/tasks-by-name';
import { AT_ONCE, AT_ONCE_MAXIMUM, resolveAtOnce } from '../../core/task/rows';
import { MAP_WORKFLOW, PERSON } from '../../core/naming/names';
import { countOf } from '../../core/text/count-of';
import { MAP_ITEMS_MAXIMUM } from '../../core/delegation/map';
import { queueRefused } from '../tasks/queue-key';
import { type Stored, isArtifactReference } from '../../core/values/stored';
import { isModelAgent } from '../definition/model-agent-mark';

/** A call that the caller has made. `record`: absent for a new call. */
export interface MatchedCall {
  readonly id: string;
  readonly record?: CallRecord;
}

const ID_LENGTH = 63;
const OWN_ID = /^[A-Za-z0-9][\w-]{0,62}$/;

export class CallMatcher {
  /** New calls, with their whole inputs. */
  readonly added: Step[] = [];
  /** The input of the caller's task, if the caller is its function and no model has written it. */
  taskInput: unknown;
  /** Number of results that the caller has received. */
  private results = 0;
  private taskAddresses: ReadonlySet<string> | undefined;
  private readonly ids: Set<string>;
  private readonly numbers = new Map<string, number>();
  /** Recorded calls that the caller has not repeated yet, by key. */
  private readonly unmatched = new Map<string, CallRecord[]>();
  /** Recorded calls whose change a person has accepted. */
  private readonly accepted: readonly CallRecord[];
  /** Accepted calls that the caller has made in their first form. */
  private readonly rolledBack = new Set<CallRecord>();

  /** `prefix`: start of the ids of the calls. `untrusted`: the first step whose untrusted output the caller has. */
  constructor(
    private readonly caller: string,
    private readonly prefix: string,
    private readonly recorded: readonly CallRecord[],
    private untrusted?: string,
  ) {
    this.ids = new Set([caller, ...recorded.map(({ id }) => id)]);
    this.accepted = recorded.filter(({ firstKey }) => firstKey !== undefined);
    for (const record of recorded)
      this.unmatched.set(record.key, [...(this.unmatched.get(record.key) ?? []), record]);
  }

  /** Number of calls, old and new. */
  get count(): number {
    return this.ids.size - 1;
  }

  /** Notes that later calls depend on the result of `record`. */
  received({ id, trusted }: CallRecord): void {
    this.results += 1;
    if (!trusted) this.untrusted ??= id;
  }

  /** Notes a call of an earlier attempt that the caller does not repeat, because its transcript has the result. */
  skip(id: string, record: CallRecord | undefined): void {
    this.ids.add(id);
    if (record === undefined) this.results += 1;
    else this.take(record);
  }

  /** Returns the call at a place of a transcript. */
  findAt(place: string | undefined): CallRecord | undefined {
    return place === undefined ? undefined : this.recorded.find((one) => one.place === place && !one.spare);
  }

  /** Returns the spare call whose result a model's call of `who` would get. */
  findReusable(who: AgentLike | Task, input: unknown): CallRecord | undefined {
    if (!this.recorded.some(({ reusable }) => reusable)) return undefined;
    const key = hashText(canonicalJson({ ...identifyCallee(who), input }));
    const next = this.unmatched.get(key)?.find((record) => this.hasPrerequisites(record));
    return next?.reusable && next;
  }

  /** Throws CallInvalid. */
  call(
    who: AgentLike | readonly AgentLike[] | Task,
    given: unknown,
    all: HandoffOptions & VoteCallOptions = {},
  ): MatchedCall {
    checkAgents(who, 'call');
    const {
      trusted,
      id: own,
      conversation,
      workspace,
      place,
      toolCallId,
      returnsFailure,
      remembers,
      tallies,
      writes,
      firstTry,
      followsWrite,
      followsEarlierCall,
      followsWork,
      isAnswer,
      showsActivity,
      provenance,
      ...options
    } = all;
    const placed = this.findAt(place);
    if (placed !== undefined) return this.take(placed);
    const name = 'name' in who ? who.name : 'vote';
    if ('needs' in options)
      throw invalidCall(name, '`needs`', 'left out: await the other call first', options.needs);
    checkCommonOptions(name, all);
    if (isTask(who)) checkTaskCall(who, options);
    const input = copyAsJson(name, given);
    const handed = isHanded(conversation) ? conversation : undefined;
    const continued = handed ? undefined : nameConversation(who, conversation);
    return this.match(
      { ...identifyCallee(who), input, own, instruction: options.instruction },
      own ?? name,
      this.findUntrusted(trusted),
      (id) => ({
        ...(isTask(who)
          ? { id, agent: name, instruction: options.instruction ?? '', run: {} }
          : makeStep(id, who, undefined, options)),
        ...omitUndefined({ input, conversation: handed, workspace }),
      }),
      {
        ...omitUndefined({
          place,
          toolCallId,
          returnsFailure,
          remembers,
          tallies,
          writes,
          firstTry,
          followsWrite,
          followsEarlierCall,
          followsWork,
          isAnswer,
          showsActivity,
          provenance: provenance ?? this.vouchForAddresses(input, trusted),
        }),
        ...continued,
      },
    );
  }

  /** Adds a map. Throws CallInvalid. */
  map(task: Task, items: readonly unknown[], options: MapOptions = {}): MatchedCall {
    checkMap(task, items, options);
    checkCommonOptions('map', options);
    const { atOnce, id: own, trusted } = options;
    const input = copyAsJson('map', items);
    return this.match({ map: task.name, input, own }, own ?? 'map', this.findUntrusted(trusted), (id) => ({
      id,
      agent: MAP_WORKFLOW,
      instruction: `${task.name} for ${countOf(items.length, 'item')}`,
      input,
      map: { task: task.name, ...resolveAtOnce(atOnce) },
    }));
  }

  /** Adds a wait. `input`: its arguments. */
  wait(agent: 'sleep' | 'receive', input: unknown, instruction: string, wait: Wait): MatchedCall {
    return this.match({ wait: agent, input }, agent, undefined, (id) => ({
      id,
      agent,
      instruction,
      input,
      wait,
    }));
  }

  /** Adds a question that Cadre itself asks for the caller. Only `name` identifies it, so its text may change. */
  askOwnQuestion(name: string, input: object): MatchedCall {
    return this.match({ ownQuestion: name }, name, undefined, (id) => ({
      id,
      agent: PERSON,
      instruction: '',
      input,
    }));
  }

  /** Returns true if an earlier pass has recorded that question. */
  hasOwnQuestion(name: string): boolean {
    const records = this.unmatched.get(hashText(canonicalJson({ ownQuestion: name })));
    return records?.some(({ spare }) => !spare) === true;
  }

  /** Returns the recorded calls that the caller has not repeated, in their order. */
  missing(): CallRecord[] {
    return this.recorded.filter(
      (record) => !record.spare && this.unmatched.get(record.key)?.includes(record),
    );
  }

  /** Returns an accepted call that a new call would run again. The code has then added a call before it, and not reworded it. */
  findRepeated(): CallRecord | undefined {
    return this.accepted.find(
      (record) =>
        record.wait === undefined &&
        !this.rolledBack.has(record) &&
        this.added.some(({ call }) => call?.key === record.firstKey),
    );
  }

  /** Counts the new call `step` as a repeat of `record`. */
  replace(step: Step, record: CallRecord): void {
    this.added.splice(this.added.indexOf(step), 1);
    this.ids.delete(step.id);
    this.take(record);
  }

  /** Returns `CallOrigin.untrusted` for a new call. `trusted: false` names the caller, if it has no other untrusted step. */
  private findUntrusted(trusted: boolean | undefined): string | undefined {
    return trusted ? undefined : (this.untrusted ?? (trusted === false ? this.caller : undefined));
  }

  /** Names the web addresses of an untrusted input that are from the task's input. See `known-addresses.ts`. */
  private vouchForAddresses(input: unknown, trusted: boolean | undefined): Provenance | undefined {
    if (this.taskInput === undefined || this.findUntrusted(trusted) === undefined) return undefined;
    const given = (this.taskAddresses ??= new Set(findAddresses(this.taskInput)));
    const addresses =
      given.size === 0 ? [] : [...new Set(findAddresses(input))].filter((one) => given.has(one));
    return addresses.length === 0
      ? undefined
      : { addresses: addresses.slice(0, ADDRESSES_MAXIMUM).map(hashAddress) };
  }

  private take(record: CallRecord): MatchedCall {
    const others = this.unmatched.get(record.key)?.filter((one) => one !== record);
    this.unmatched.set(record.key, others ?? []);
    return { id: record.id, record };
  }

  private match(
    identity: object,
    name: string,
    untrusted: string | undefined,
    make: (id: string) => Step,
    origin: Omit<CallOrigin, 'by' | 'key' | 'after'> = {},
  ): MatchedCall {
    const key = hashText(canonicalJson(identity));
    const rolledBack = this.findRolledBack(key);
    if (rolledBack !== undefined) {
      this.rolledBack.add(rolledBack);
      return this.take(rolledBack);
    }
    const record = this.takeNext(key, origin.place !== undefined);
    if (record !== undefined && !record.spare) return { id: record.id, record };
    const known = record?.id ?? this.correctId(name);
    // The task leaves out the calls of a model that do not fit.
    if (known === undefined && origin.place === undefined && this.count >= CALLS_MAXIMUM)
      throw tooManyCalls();
    const id = known ?? this.findFreeId(name);
    const call = { by: this.caller, key, after: this.results, ...omitUndefined({ untrusted }), ...origin };
    this.added.push({ ...make(id), call });
    return { id };
  }

  /** Takes the next unrepeated call with `key`. Code gets no report, so it cannot reuse the empty text of a silent agent. */
  private takeNext(key: string, isFromModel: boolean): CallRecord | undefined {
    const records = this.unmatched.get(key) ?? [];
    const index = records.findIndex(
      (record) => this.hasPrerequisites(record) && (isFromModel || !isSilentSpare(record)),
    );
    return index < 0 ? undefined : records.splice(index, 1)[0];
  }

  /** Returns the next unrepeated call that had `key` before a person accepted a change, unless an earlier one has `key` now. */
  private findRolledBack(key: string): CallRecord | undefined {
    if (!this.accepted.some(({ firstKey }) => firstKey === key)) return undefined;
    const next = this.missing().find((one) => one.key === key || one.firstKey === key);
    return next?.key === key ? undefined : next;
  }

  private hasPrerequisites({ prerequisites = [] }: CallRecord): boolean {
    return prerequisites.every((id) => this.added.some((step) => step.id === id));
  }

  /** Takes the id of the next unrepeated call of that name, if that call is correctable. */
  private correctId(name: string): string | undefined {
    if (!this.recorded.some(({ correctable }) => correctable)) return undefined;
    const next = this.recorded.find(
      (record) =>
        [record.id, record.id.replace(/-\d+$/, '')].includes(this.prefix + name) &&
        this.unmatched.get(record.key)?.includes(record),
    );
    return next?.correctable ? this.unmatched.get(next.key)?.shift()?.id : undefined;
  }

  /** Takes the first free one of `name`, `name-2`, `name-3` and so on. */
  private findFreeId(name: string): string {
    for (let number = this.numbers.get(name) ?? 1; ; number += 1) {
      const whole = `${this.prefix}${name}${number === 1 ? '' : `-${number}`}`;
      const id =
        whole.length <= ID_LENGTH ? whole : `${hashText(whole).slice(0, 8)}.${whole.slice(9 - ID_LENGTH)}`;
      if (this.ids.has(id)) continue;
      this.numbers.set(name, number);
      this.ids.add(id);
      return id;
    }
  }
}

export function invalidCall(name: string, field: string, expected: string, got: unknown): CadreError {
  return fieldError('CallInvalid', `${field} of the call of ${name}`, expected, got);
}

function identifyCallee(who: AgentLike | readonly AgentLike[] | Task): object {
  if (isTask(who)) return { task: who.name };
  return { agents: 'name' in who ? who.name : who.map(({ name }) => name) };
}

function isSilentSpare({ spare, reports }: CallRecord): boolean {
  return spare === true && reports?.listed.some(({ silent }) => silent) === true;
}

function checkCommonOptions(name: string, { trusted, id }: Pick<MapOptions, 'trusted' | 'id'>): void {
  if (trusted !== undefined && typeof trusted !== 'boolean')
    throw invalidCall(name, '`trusted`', 'true or false', trusted);
  if (id !== undefined && !OWN_ID.test(id))
    throw invalidCall(name, '`id`', 'up to 63 letters, digits, "_" or "-"', id);
}

function isHanded(conversation: HandoffOptions['conversation']): conversation is Stored<string> {
  return isArtifactReference(conversation);
}

/** Returns the fields for the option `conversation`. Throws CallInvalid. */
function nameConversation(
  who: AgentLike | readonly AgentLike[] | Task,
  option: unknown,
): Pick<CallOrigin, 'remembers' | 'conversationName'> | undefined {
  if (option === undefined || option === false) return undefined;
  const name = 'name' in who ? who.name : 'vote';
  if (!isModelAgent(who))
    throw invalidCall(name, '`conversation`', 'left out, because only a model agent has one', option);
  // No name has this form, so another agent cannot join the conversation by accident.
  if (option === true) return { remembers: true, conversationName: `@${name}` };
  if (typeof option === 'string' && OWN_ID.test(option)) return { remembers: true, conversationName: option };
  throw invalidCall(name, '`conversation`', 'true, or up to 63 letters, digits, "_" or "-"', option);
}

function checkMap(task: Task, items: unknown, options: MapOptions): void {
  const { atOnce = AT_ONCE, id: _id, trusted: _trusted, ...unknown } = options;
  if (typeof (task?.run ?? task?.plan) !== 'function')
    throw invalidCall(
      'map',
      'the first argument',
      'a task with `run` or `plan` (a task can call an agent)',
      task?.name ?? task,
    );
  if (task.queue !== undefined) throw queueRefused(task.name);
  if (!Array.isArray(items)) throw invalidCall('map', 'the items', 'an array', items);
  if (items.length > MAP_ITEMS_MAXIMUM)
    throw invalidCall(
      'map',
      'the number of items',
      `at most ${MAP_ITEMS_MAXIMUM} (use several maps for more)`,
      items.length,
    );
  if (!Number.isInteger(atOnce) || atOnce < 1 || atOnce > AT_ONCE_MAXIMUM)
    throw invalidCall('map', '`atOnce`', `a whole number from 1 to ${AT_ONCE_MAXIMUM}`, atOnce);
  if (Object.keys(unknown).length > 0)
    throw invalidCall('map', 'the options', '`atOnce`, `id` and `trusted`', Object.keys(unknown));
}

/** Throws CallInvalid. */
function checkTaskCall(
  { name, run }: Task,
  { instruction = '', ...others }: { readonly instruction?: string },
): void {
  if (run === undefined)
    throw new CadreError(
      'CallInvalid',
      `The task "${name}" cannot be called, because it has no function \`run\``,
    );
  if (typeof instruction !== 'string') throw invalidCall(name, '`instruction`', 'a text', instruction);
  for (const [field, value] of Object.entries(omitUndefined(others)))
    throw invalidCall(
      name,
      `\`${field}\``,
      'left out for a task: set it on the calls inside that task',
      value,
    );
}

/** Copies an input, so that later changes by the caller do not reach the agent. */
function copyAsJson(name: string, input: unknown): unknown {
  try {
    const json = strictJson(input);
    return json === undefined ? undefined : JSON.parse(json);
  } catch (cause) {
    throw new CadreError(
      'CallInvalid',
      `Expected the input of the call of ${name} to be JSON: ${failureInfo(cause).message}`,
    );
  }
}

function hashText(text: string): string {
  return digest(text, 24);
}
