/**
 * Messages from workers and people to a breaker's workflow, and its answers. Workflow history stores them.
 */
import { inputInvalid } from '../errors/failures';
import { truncate } from '../text/one-line';
import { assertNever, isRecord, valueAt } from '../values/json';
import {
  type BreakerEvent,
  type BreakerState,
  type BreakerView,
  type ProbeEnd,
  evolveBreaker,
  viewOf,
} from './breaker';
import { type Repeated, countNewRetries, uncounted } from './counted';
import { BREAKER_WORDS } from './details';
import { waitsOf } from './limit';
import { type BreakerSettings, settingsProblems } from './settings';
import type { Tally } from './window';
import { omitUndefined } from '../values/omit-undefined';

/** Calls since the last report. Times are relative to now, in ms, because the machines' clocks differ. */
export interface ReportedCalls extends Tally {
  /** Time since the first of the calls started. */
  readonly began: number;
  /** Time since the last of the calls ended. */
  readonly ended: number;
}

/** A worker's report to the breaker of one key. */
export interface BreakerReport {
  /**
   * The worker, the number of its report, and the permits that the worker has. Other permits were lost with
   * their replies. Reports may arrive out of order.
   */
  readonly holds?: {
    readonly worker: string;
    readonly turn: number;
    readonly permits: readonly string[];
  };
  readonly settings: BreakerSettings;
  /** Groups of calls, oldest first. */
  readonly calls: readonly ReportedCalls[];
  /** @internal Number of failed calls that are not in `calls`, because their steps already count in the window. */
  readonly failedRetries?: number;
  /** Error message of the last failed call. */
  readonly error?: string;
  /** Ended probes of this worker. */
  readonly probes: readonly { readonly permit: string; readonly end: ProbeEnd }[];
  /** Pause that the provider asked for, in ms. */
  readonly pacedFor?: number;
  /**
   * The provider rejected calls without a time to wait. `beside`: number of the worker's calls that
   * continued.
   */
  readonly turnedAway?: { readonly beside: number };
  /** Number of calls that the worker refused since its last report. */
  readonly refused: number;
  /** Number of calls that wait for a permit. */
  readonly wanted: number;
  /**
   * Repeated reports that were not answered, oldest first. `calls`, `refused` and `failedRetries` include their contents.
   */
  readonly repeats?: readonly Repeated[];
}

/** The breaker's answer to a report. */
export interface BreakerReply {
  readonly view: BreakerView;
  /** Permits for waiting calls. */
  readonly permits: readonly string[];
  /**
   * Times in ms after which the other waiting calls should ask again. Present if the provider accepts only a
   * few calls at once.
   */
  readonly waits?: readonly number[];
}

/** Commands that a person can send to a breaker. */
export const BREAKER_COMMANDS = ['trip', 'reset', 'isolate', 'release'] as const;
export type BreakerCommandKind = (typeof BREAKER_COMMANDS)[number];

export interface BreakerCommand {
  readonly how: BreakerCommandKind;
  /** Up to 500 characters. */
  readonly note: string;
  /** Settings for a breaker that does not exist yet. */
  readonly settings?: BreakerSettings;
}

/** Maximum sizes in a report. */
const GROUPS_MAXIMUM = 1000;
const PROBES_MAXIMUM = 1000;
const WORKER_MAXIMUM_LENGTH = 200;
const ERROR_MAXIMUM_LENGTH = 300;
const NOTE_MAXIMUM_LENGTH = 500;

/** Returns an error message, truncated for a report. */
export function reportedError(message: string): string {
  return truncate(message, ERROR_MAXIMUM_LENGTH);
}

/** Returns `candidate` as a report. Throws InputInvalid. */
export function readReport(candidate: unknown): BreakerReport {
  if (!isRecord(candidate)) throw inputInvalid('a report', 'an object', candidate);
  const { settings, calls, error, probes, pacedFor, refused, wanted, holds, repeats, turnedAway } = candidate;
  const { failedRetries } = candidate;
  checkSettings(settings);
  if (!isListOf(calls, GROUPS_MAXIMUM, isReportedCalls)) {
    throw inputInvalid(
      '`calls`',
      `up to ${GROUPS_MAXIMUM} of { calls, failures, slow, began, ended }`,
      calls,
    );
  }
  if (!isListOf(probes, PROBES_MAXIMUM, isProbe)) {
    throw inputInvalid('`probes`', `up to ${PROBES_MAXIMUM} of { permit, end }`, probes);
  }
  if (error !== undefined && typeof error !== 'string') throw inputInvalid('`error`', 'a text', error);
  if (pacedFor !== undefined && !isAmount(pacedFor))
    throw inputInvalid('`pacedFor`', 'milliseconds', pacedFor);
  if (turnedAway !== undefined && !isBeside(turnedAway))
    throw inputInvalid('`turnedAway`', '{ beside }', turnedAway);
  if (holds !== undefined && !isHolding(holds)) {
    throw inputInvalid('`holds`', '{ worker, turn, permits }', holds);
  }
  if (failedRetries !== undefined && !isCount(failedRetries))
    throw inputInvalid('`failedRetries`', 'a whole number', failedRetries);
  if (!isCount(refused)) throw inputInvalid('`refused`', 'a whole number', refused);
  if (!isCount(wanted)) throw inputInvalid('`wanted`', 'a whole number', wanted);
  if (repeats !== undefined && !isListOf(repeats, GROUPS_MAXIMUM, isRepeated)) {
    throw inputInvalid('`repeats`', `up to ${GROUPS_MAXIMUM} of { turn, groups, refused }`, repeats);
  }
  return {
    settings: settings as BreakerSettings,
    calls,
    probes,
    refused,
    wanted,
    ...omitUndefined({ holds }),
    ...(error === undefined ? {} : { error: reportedError(error) }),
    ...omitUndefined({ pacedFor, turnedAway, repeats, failedRetries }),
  };
}

/**
 * Returns `candidate` as a command. Throws InputInvalid if it is invalid or does not fit the breaker's state.
 */
export function readCommand(candidate: unknown, { phase }: BreakerState): BreakerCommand {
  if (!isRecord(candidate)) throw inputInvalid('a command', 'an object', candidate);
  const { how, note = '', settings } = candidate;
  if (!BREAKER_COMMANDS.some((one) => one === how)) {
    throw inputInvalid('`how`', BREAKER_COMMANDS.join(', '), how);
  }
  if (typeof note !== 'string' || note.length > NOTE_MAXIMUM_LENGTH) {
    throw inputInvalid('`note`', `a text of up to ${NOTE_MAXIMUM_LENGTH} characters`, note);
  }
  if (settings !== undefined) checkSettings(settings);
  if (phase.kind === 'isolated' && (how === 'trip' || how === 'reset')) {
    throw inputInvalid('`how`', 'release, since the breaker is isolated', how);
  }
  if (phase.kind !== 'isolated' && how === 'release') {
    throw inputInvalid(
      '`how`',
      `trip, reset or isolate, since the breaker is ${BREAKER_WORDS[phase.kind]} and not isolated`,
      how,
    );
  }
  return {
    how: how as BreakerCommandKind,
    note,
    ...(settings === undefined ? {} : { settings: settings as BreakerSettings }),
  };
}

function checkSettings(settings: unknown): void {
  const [problem] = isRecord(settings)
    ? settingsProblems(settings as unknown as BreakerSettings)
    : [[[], 'an object'] as const];
  if (problem !== undefined) {
    const [path, expected] = problem;
    const field = ['settings', ...path].join('.');
    throw inputInvalid(`\`${field}\``, expected, valueAt(settings, path));
  }
}

function isListOf<Item>(
  value: unknown,
  most: number,
  isItem: (item: unknown) => item is Item,
): value is Item[] {
  return Array.isArray(value) && value.length <= most && value.every(isItem);
}

function isReportedCalls(value: unknown): value is ReportedCalls {
  return (
    isRecord(value) &&
    isCount(value['calls']) &&
    isCount(value['failures']) &&
    value['failures'] <= value['calls'] &&
    isCount(value['slow']) &&
    value['slow'] <= value['calls'] &&
    isAmount(value['began']) &&
    isAmount(value['ended'])
  );
}

function isProbe(value: unknown): value is BreakerReport['probes'][number] {
  if (!isRecord(value) || typeof value['permit'] !== 'string') return false;
  const { end } = value;
  return (
    end === 'ignored' ||
    (isRecord(end) && typeof end['failed'] === 'boolean' && typeof end['slow'] === 'boolean')
  );
}

function isRepeated(value: unknown): value is Repeated {
  return (
    isRecord(value) &&
    isCount(value['turn']) &&
    isCount(value['groups']) &&
    isCount(value['refused']) &&
    isCount(value['failedRetries'] ?? 0)
  );
}

function isHolding(value: unknown): value is NonNullable<BreakerReport['holds']> {
  if (!isRecord(value) || typeof value['worker'] !== 'string') return false;
  const { worker, turn, permits } = value;
  const isPermit = (one: unknown): one is string => typeof one === 'string';
  return (
    worker.length <= WORKER_MAXIMUM_LENGTH && isCount(turn) && isListOf(permits, PROBES_MAXIMUM, isPermit)
  );
}

function isBeside(value: unknown): value is NonNullable<BreakerReport['turnedAway']> {
  return isRecord(value) && isCount(value['beside']);
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

function isAmount(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && Number.isFinite(value);
}

/** Returns the events of a report, in order. `at`: in ms. `random`: from 0 to 1. */
export function reportEvents(
  report: BreakerReport,
  { settings, counted }: BreakerState,
  at: number,
  random: number,
): BreakerEvent[] {
  const events: BreakerEvent[] = [];
  if (JSON.stringify(settings) !== JSON.stringify(report.settings)) {
    events.push({ type: 'configured', settings: report.settings });
  }
  const error = report.error === undefined ? {} : { error: report.error };
  for (const { permit, end } of report.probes) {
    events.push({
      type: 'probeEnded',
      at,
      random,
      permit,
      end,
      ...(end !== 'ignored' && end.failed ? error : {}),
    });
  }
  const { holds } = report;
  if (holds !== undefined) events.push({ type: 'permitsHeld', ...holds });
  const fresh = uncounted(report, counted);
  if (holds !== undefined && (report.calls.length > 0 || report.refused > 0 || report.failedRetries)) {
    const turns = [...(report.repeats ?? []).map(({ turn }) => turn), holds.turn];
    events.push({ type: 'reportCounted', worker: holds.worker, turns });
  }
  for (const { began, ended, calls, failures, slow } of fresh.calls) {
    const group = { calls, failures, slow, beganAt: at - began, endedAt: at - ended };
    events.push({ type: 'callsEnded', at, random, calls: group, ...(failures > 0 ? error : {}) });
  }
  const count = countNewRetries(report, counted);
  if (count > 0) events.push({ type: 'retriesFailed', at, count });
  if (report.pacedFor !== undefined) events.push({ type: 'paced', at, until: at + report.pacedFor });
  if (report.turnedAway !== undefined) events.push({ type: 'turnedAway', at, ...report.turnedAway });
  if (fresh.refused > 0) events.push({ type: 'callsRefused', count: fresh.refused });
  if (report.wanted > 0) {
    const by = holds === undefined ? {} : { by: { worker: holds.worker, turn: holds.turn } };
    events.push({ type: 'probesAsked', at, wanted: report.wanted, ...by });
  }
  return events;
}

/** Returns the events of a command, in order. */
export function commandEvents(
  { how, note, settings }: BreakerCommand,
  at: number,
  random: number,
): BreakerEvent[] {
  const configured: BreakerEvent[] = settings === undefined ? [] : [{ type: 'configured', settings }];
  switch (how) {
    case 'trip':
      return [...configured, { type: 'tripped', at, random, note }];
    case 'reset':
      return [...configured, { type: 'reset', at }];
    case 'isolate':
      return [...configured, { type: 'isolated', at, note }];
    case 'release':
      return [{ type: 'released', at }];
    default:
      return assertNever(how);
  }
}

/**
 * Returns the answer to a report that changed `before` to `after`. `wanted`: number of calls that asked for a
 * permit.
 */
export function replyTo(before: BreakerState, after: BreakerState, at: number, wanted = 0): BreakerReply {
  const granted = after.granted - before.granted;
  const permits = Array.from({ length: granted }, (_, index) => String(before.granted + index + 1));
  const view = viewOf(after, at);
  if (view.limited !== true || after.limit === undefined || wanted <= granted) return { view, permits };
  return { view, permits, waits: waitsOf(after.limit, at, wanted - granted) };
}

/** Returns the state after `events`, in order. */
export function foldBreaker(state: BreakerState, events: Iterable<BreakerEvent>): BreakerState {
  let next = state;
  for (const event of events) next = evolveBreaker(next, event);
  return next;
}
