/**
 * The board as one attempt of a step uses it.
 *
 * 1. A read is a recorded call, so a retry reads what the step has read before. The record has no values.
 * 2. A post has no record. A retry repeats it, and the note's id makes it count once.
 */
import {
  BOARD_MAXIMUM_BYTES,
  type BoardContent,
  type BoardPort,
  type BoardView,
  NOTES_MAXIMUM,
  NOTE_MAXIMUM_BYTES,
  type PostedNote,
  hasRoom,
  isShown,
  toView,
} from '../../core/board/notes';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError, inputInvalid } from '../../core/errors/failures';
import { type Json, jsonBytes } from '../../core/values/json';
import { strictJson } from '../../core/values/strict-json';
import { copyData } from '../../util/copy-data';
import { hashJson } from '../../util/hash-json';
import type { RecordedCalls } from '../calls/call';
import type { PlacedCall } from '../calls/placed-call';
import type { Board } from './board';

const ID_LENGTH = 20;

export interface BoardAuthor {
  /** The step's idempotency key. */
  readonly action: string;
  readonly step: string;
  readonly agent: string;
}

/** The parts of an attempt that its board needs. */
export interface BoardAttempt {
  readonly calls: RecordedCalls;
  readonly readSignal: () => AbortSignal;
  /** Returns true if no earlier attempt can have posted. */
  readonly isFirst: () => boolean;
  /** Returns true in a tool, or in the callback of `once` or `calls.run`. */
  readonly isInsideRecord: () => boolean;
}

export class StepBoard implements Board {
  private openedPort: BoardPort | undefined;

  /** `openPort` runs at the first use, so that a step without notes pays nothing. */
  constructor(
    private readonly openPort: () => BoardPort,
    readonly author: BoardAuthor,
    private readonly attempt: BoardAttempt,
  ) {}

  private get port(): BoardPort {
    return (this.openedPort ??= this.openPort());
  }

  async post(given: unknown): Promise<void> {
    const { action, step, agent } = this.author;
    const value = copyNote(given);
    const note = { id: hashJson([action, agent, value]).slice(0, ID_LENGTH), step, agent, value };
    // One read saves a retry the signals for all the notes that it repeats.
    const needsRead = !this.attempt.isFirst() && this.port.peek().length === 0;
    const known = needsRead ? (await this.look()).notes : this.port.peek();
    if (includes(known, note)) return;
    if (!hasRoom(known, note)) throw boardFull();
    await this.port.send(note, this.attempt.readSignal());
    if (!includes((await this.look()).notes, note)) throw boardFull();
  }

  async read(): ReturnType<Board['read']> {
    // A retry skips the enclosing callback, so a record of this read would shift those of later ones.
    if (this.attempt.isInsideRecord()) {
      const content = await this.look();
      return selectNotes(content.notes, toView(content));
    }
    let notes = this.port.peek();
    const view = await this.attempt.calls.run(
      makeReadCall(this.author.agent, async () => {
        const content = await this.look();
        ({ notes } = content);
        return toView(content);
      }),
    );
    // An attempt on another worker has recorded the read.
    if (notes.length < view.count) ({ notes } = await this.look());
    return selectNotes(notes, view);
  }

  /** Returns the board as it is now, without a record. */
  look(signal: AbortSignal = this.attempt.readSignal()): Promise<BoardContent> {
    return this.port.read(signal);
  }
}

export function makeReadCall(agent: string, run: () => Promise<BoardView>): PlacedCall<BoardView> {
  return {
    kind: 'tool',
    name: `${agent}: board`,
    request: {},
    run,
    unpaid: () => true,
    trace: false,
    hasNoUsage: true,
  };
}

export function selectNotes(
  notes: readonly PostedNote[],
  view: BoardView,
): Awaited<ReturnType<Board['read']>> {
  return notes
    .filter((_note, position) => isShown(view, position))
    .map(({ value, agent, step }) => ({ value: copyData(value), agent, step }));
}

function includes(notes: readonly PostedNote[], { id }: PostedNote): boolean {
  return notes.some((note) => note.id === id);
}

/** Throws InputInvalid or BoardFull. */
function copyNote(given: unknown): Json {
  let json: string | undefined;
  try {
    json = strictJson(given);
  } catch (cause) {
    throw new CadreError('InputInvalid', `Expected the note to be JSON: ${failureInfo(cause).message}`);
  }
  if (json === undefined) throw inputInvalid('the note', 'JSON', given);
  const value = JSON.parse(json) as Json;
  const bytes = jsonBytes(value);
  if (bytes <= NOTE_MAXIMUM_BYTES) return value;
  throw new CadreError(
    'BoardFull',
    `Expected a note of at most ${NOTE_MAXIMUM_BYTES} bytes as JSON, got ${bytes}. Post a shorter one`,
  );
}

function boardFull(): CadreError {
  return new CadreError(
    'BoardFull',
    `The note does not fit on the board of this task, which holds ${NOTES_MAXIMUM} notes and ${BOARD_MAXIMUM_BYTES / 1024} KiB. Return further findings in the output`,
  );
}
