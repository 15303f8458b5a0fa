/** Formats a log for the commands `log`, `show --events`, `state`, `diff` and `why`. */
import type { ArtifactStore } from '../../storage/artifact-store';
import { load } from '../../storage/stored-values';
import { inputInvalid, isCadreError } from '../../core/errors/failures';
import { TASK_EVENT_TYPES } from '../../core/event-log/diff';
import { oneLine } from '../../core/text/one-line';
import { type Stored, isArtifactReference } from '../../core/values/stored';
import type { LoggedTaskEvent } from '../../core/event-log/projection';
import { EventFormatter, whoOf } from '../../format/event';
import { eventSentence } from '../../format/event-sentences';
import { Replacements } from '../../format/replacements';
import type { OpenLog } from './log-source';
import { type Output, count, size } from '../../cli-kit/output';
import { displayAgent, displayStep } from '../../core/naming/display-names';
import { listEventNotes } from '../../format/notes';

/** Filter for the events of a log. Without a field, all events match. */
export interface LogFilter {
  /** Only events that this agent caused or received. */
  readonly agent?: string;
  /** Types of events, separated by commas. */
  readonly type?: string;
  readonly step?: string;
}

/**
 * Returns a function that checks if an event matches the filter. Throws InputInvalid for an unknown event
 * type.
 */
export function filterOf({ agent, type, step }: LogFilter): (event: LoggedTaskEvent) => boolean {
  const types = type?.split(',').map((one) => one.trim());
  const unknown = types?.find((one) => !TASK_EVENT_TYPES.includes(one));
  if (unknown !== undefined) {
    throw inputInvalid('--type', `types of events (${TASK_EVENT_TYPES.join(', ')})`, unknown);
  }
  const isAgent = (name = ''): boolean => name === agent || displayAgent(name) === agent;
  return (event) =>
    (types === undefined || types.includes(event.type)) &&
    (step === undefined || stepsOf(event).some((id) => id === step || displayStep(id) === step)) &&
    (agent === undefined || agentsOf(event).some(isAgent));
}

/** Returns the step of an event, the calls that the event adds, and the steps of its notes. */
function stepsOf(event: LoggedTaskEvent): string[] {
  const authors = listEventNotes(event).map(({ step }) => step);
  if (!('step' in event)) return authors;
  const calls = event.type === 'stepSuspended' ? event.calls.map(({ id }) => id) : [];
  return [whoOf(event), ...calls, ...authors];
}

function agentsOf(event: LoggedTaskEvent): (string | undefined)[] {
  const authors = listEventNotes(event).map(({ agent }) => agent);
  return [event.actor, ...('agent' in event ? [event.agent] : []), ...authors];
}

/** Writes the matching events as they arrive, as lines or as JSON. Writes a message if no event matches. */
export async function writeEvents(
  events: Iterable<LoggedTaskEvent> | AsyncIterable<LoggedTaskEvent>,
  isWanted: (event: LoggedTaskEvent) => boolean,
  output: Output,
): Promise<void> {
  const replacements = new Replacements();
  const lines = new LogLines(output, replacements);
  let [written, all] = [0, 0];
  for await (const event of events) {
    all += 1;
    replacements.add(event);
    if (!isWanted(event)) continue;
    written += 1;
    output.value(event);
    if (!output.json) lines.write(event);
  }
  if (written === 0) output.line(all === 0 ? 'No events' : `None of the ${count(all, 'event')} matches`);
}

const COLUMNS = { number: 5, time: 23, cause: 5, event: 5, actor: 12, who: 12 } as const;

/** Writes events as a table with headings, as they arrive. */
class LogLines {
  private runId: string | undefined;

  constructor(
    private readonly output: Output,
    private readonly replacements: Replacements,
  ) {}

  write(event: LoggedTaskEvent): void {
    const { number, time, cause, eventId, actor, runId } = event;
    const text = oneLine(eventSentence(event, this.replacements), Infinity);
    if (this.runId === undefined) {
      const names = ['#', 'TIME (UTC)', 'CAUSE', 'EVENT', 'ACTOR', 'STEP', 'WHAT'] as const;
      this.output.line(this.output.paint('dim', line(...names)));
    } else if (this.runId !== runId) {
      this.output.line(this.output.paint('dim', `${' '.repeat(COLUMNS.number)}  run ${runId}`));
    }
    this.runId = runId;
    const instant = new Date(time).toISOString().slice(0, 23);
    const from = cause === undefined ? '–' : `#${cause}`;
    this.output.line(
      line(
        String(number),
        instant,
        from,
        String(eventId),
        displayAgent(actor),
        displayStep(whoOf(event)),
        text,
      ),
    );
  }
}

function line(
  number: string,
  time: string,
  cause: string,
  event: string,
  actor: string,
  who: string,
  text: string,
): string {
  const cells = [
    number.padStart(COLUMNS.number),
    time.padEnd(COLUMNS.time),
    cause.padStart(COLUMNS.cause),
    event.padStart(COLUMNS.event),
    actor.padEnd(COLUMNS.actor),
    who.padEnd(COLUMNS.who),
    text,
  ];
  return cells.join('  ').trimEnd();
}

/** Returns the artifact store that contains the outputs of a log. */
export function artifactsOf(log: OpenLog): ArtifactStore {
  return log.artifacts();
}

/** A stored value, or the reference to a value that is not in the store. */
export type Loaded =
  | { readonly kind: 'value'; readonly value: unknown }
  | { readonly kind: 'missing'; readonly artifact: string; readonly bytes: number };

/** Loads a stored value. A value that is missing in the store is a result, not an error. */
export async function loaded(artifacts: ArtifactStore, stored: Stored): Promise<Loaded> {
  try {
    return { kind: 'value', value: await load(artifacts, stored) };
  } catch (error) {
    const isMissing = isCadreError(error) && ['ArtifactMissing', 'StoreMismatch'].includes(error.type);
    if (!isArtifactReference(stored) || !isMissing) throw error;
    return { kind: 'missing', artifact: stored.artifact, bytes: stored.bytes };
  }
}

/** Formats a stored value on one line. */
export function formatLoaded(value: Loaded, maximum: number): string {
  if (value.kind === 'missing') {
    return `not in the artifact store here: ${value.artifact.slice(0, ARTIFACT_SHOWN)}… (${size(value.bytes)})`;
  }
  return formatValue(value.value, maximum);
}

/** Formats a value as JSON on one line. */
export function formatValue(value: unknown, maximum: number): string {
  return value === undefined ? '–' : oneLine(JSON.stringify(value), maximum);
}

/**
 * Number of characters shown of a reference: `sha256:` and the first digits, which are enough to tell values
 * apart.
 */
const ARTIFACT_SHOWN = 19;

/** Describes an event without colours, and without information from earlier events. */
export function formatEvent(event: LoggedTaskEvent): string {
  return new EventFormatter(true).of(event) ?? event.type;
}
