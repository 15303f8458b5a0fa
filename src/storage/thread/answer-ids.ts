/**
 * The ids that an app has chosen for the answers of a thread. Without one, an answer has the id of its turn.
 *
 * 1. The record that leads from an id to its turn is written before the turn's message, which has the id that counts.
 * 2. An id belongs to one turn, also after an edit has replaced that turn.
 */
import { CadreError } from '../../core/errors/failures';
import { hashOf } from '../../core/thread/turn';
import { isTurn } from '../../core/thread/turn-of-task';
import type { ArtifactStore } from '../artifact-store';
import { JsonRecord, TurnRecords, transcriptFolder } from './thread-store';

export class AnswerIds {
  /** The id of each turn's answer that this object has seen. */
  private readonly known = new Map<string, string>();

  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly key: string,
  ) {}

  /** Throws InputInvalid if another turn has the id. */
  async reserve(id: string, turn: string): Promise<void> {
    if ((await this.record(id).write(turn)) === turn) return;
    throw new CadreError(
      'InputInvalid',
      `Expected \`answerId\` to be new in the thread, got ${JSON.stringify(id)}. Give each answer its own id, also after an edit or a retry`,
      { details: { field: 'answerId' } },
    );
  }

  /** Frees an id that its turn has not taken, because an earlier request has stored the message. */
  release(id: string): Promise<void> {
    return this.record(id).remove();
  }

  /** Saves a later {@link read} its request. */
  remember(turn: string, id = turn): void {
    this.known.set(turn, id);
  }

  /** Returns the id of the answer of `turn`. */
  async read(turn: string): Promise<string> {
    if (!isTurn(turn)) return turn;
    if (!this.known.has(turn))
      this.remember(turn, (await new TurnRecords(this.artifacts, turn).message.read())?.answerId);
    return this.known.get(turn) ?? turn;
  }

  /** Returns the turn of the answer `id`, or `id` if no turn has reserved it. */
  async findTurn(id: string): Promise<string> {
    return isTurn(id) ? id : ((await this.record(id).read()) ?? id);
  }

  private record(id: string): JsonRecord<string> {
    return new JsonRecord(this.artifacts, `${transcriptFolder(this.key)}/answer-ids/${hashOf([id])}`);
  }
}

/** Returns a UUID for the answer of a turn that no request has started. It is the same in each attempt. */
export function deriveAnswerId(turn: string): string {
  return hashOf(['answer', turn]).replace(/^(.{8})(.{4}).(.{3}).(.{3})/, '$1-$2-4$3-8$4-');
}
