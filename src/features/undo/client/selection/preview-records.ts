/** The stored preview of a command with a selection, and the token that confirms it. Only a deletion replaces a preview. */
import { gunzipSync, gzipSync } from 'node:zlib';
import type { Client } from '@temporalio/client';
import { CadreError, inputInvalid } from '../../../../core/errors/failures';
import {
  type FixedSelection,
  type TaskSelection,
  SELECTION_FIELDS,
  SELECTION_KEYS,
  fixSelection,
  isEmptySelection,
} from '../../../../core/task/selection';
import type { ArtifactStore } from '../../../../storage/artifact-store';
import { digest } from '../../../../util/digest';
import { selectionUndoId, tokenOfId } from '../../core/selection-undo';
import { readClock } from '../../../../client/clock';

export type Verb = 'undo' | 'retry' | 'cancel' | 'dismiss' | 'accept';

/** `previews` belong to `cadre undo`. Each command has its own part, so that its token confirms no other command. */
type Part = 'previews' | Exclude<Verb, 'undo'>;

export interface UndoClient {
  readonly temporal: Client;
  readonly artifacts: ArtifactStore;
  readonly cadre: string;
}

export interface StoredPreview<Preview> {
  readonly preview: Preview;
  /** The times as the user gave them, such as `2h`. */
  readonly given: { readonly since?: unknown; readonly until?: unknown };
}

/** Throws InputInvalid, also for an empty selection. */
export function requireSelection(
  verb: Verb,
  given: TaskSelection = {},
  now: number = Date.now(),
): FixedSelection {
  // A misspelled field would select more than the caller wants.
  if (
    typeof given !== 'object' ||
    given === null ||
    Object.keys(given).some((field) => !Object.hasOwn(SELECTION_FIELDS, field))
  )
    throw inputInvalid('the selection', `an object with some of ${SELECTION_KEYS.join(', ')}`, given);
  const selection = fixSelection(given, now);
  if (!isEmptySelection(selection)) return selection;
  throw new CadreError(
    'InputInvalid',
    `Expected ${verb === 'retry' || verb === 'accept' ? `a selection to ${verb}, got none` : `an id or a selection to ${verb}, got neither`}. Select with --task, --agent, --tenant, --deployment and --build-id, --since or --until`,
  );
}

export function makeToken(client: UndoClient, list: object): string {
  return digest(JSON.stringify([undosFolder(client), list]), 20);
}

/** Returns `token`, or throws InputInvalid. */
export function validToken(token: unknown, method = 'previewUndo'): string {
  if (typeof token === 'string' && tokenOfId(selectionUndoId(token))) return token;
  throw inputInvalid(
    '--token (`token` in code)',
    `the token that the command prints without --yes (\`${method}\` in code)`,
    token,
  );
}

export function undosFolder({ temporal, cadre }: UndoClient): string {
  return `undos/${digest(`${temporal.options.namespace}\n${cadre}`, 32)}`;
}

/** Returns the time of the last write, by token. */
export async function listWrites(
  client: UndoClient,
  part: Part | 'progress' | `${Part}-statuses`,
): Promise<Map<string, number>> {
  const times = new Map<string, number>();
  for await (const { name, writtenAt } of client.artifacts.listRecords?.(`${undosFolder(client)}/${part}`) ??
    []) {
    const token = name.split('/')[3] ?? '';
    times.set(token, Math.max(times.get(token) ?? 0, writtenAt));
  }
  return times;
}

export class PreviewRecords<Preview extends { readonly selection: FixedSelection }> {
  private readonly previews: string;

  constructor(
    protected readonly client: UndoClient,
    part: Part,
    private readonly token: string,
  ) {
    this.previews = `${undosFolder(client)}/${part}/${token}`;
  }

  /** Returns the preview that the token confirms. Throws InputInvalid if there is none, or if it has another selection. */
  async readShown(given: TaskSelection, verb: Verb): Promise<Preview> {
    const { client, token } = this;
    const selection = requireSelection(verb, given, await readClock(client.temporal));
    const stored = await this.readPreview();
    if (stored === undefined)
      throw new CadreError(
        'InputInvalid',
        `The team "${client.cadre}" in namespace "${client.temporal.options.namespace}" has no preview with the token ${token} in this artifact store. Make a new preview with \`cadre ${verb}\``,
      );
    const shown = stored.preview.selection;
    for (const field of Object.keys({ ...shown, ...selection }) as (keyof FixedSelection)[]) {
      // A duration keeps the meaning that it had in the preview.
      const isSameText = (field === 'since' || field === 'until') && given[field] === stored.given[field];
      if (selection[field] !== shown[field] && !isSameText)
        throw new CadreError(
          'InputInvalid',
          `The token ${token} belongs to a selection with another \`${field}\`: ${JSON.stringify(shown)}. Repeat that selection, or make a new preview`,
        );
    }
    return stored.preview;
  }

  /** Returns the oldest version, so that a repeated deletion finds what an interrupted one has left. */
  async readPreview(version = 0): Promise<StoredPreview<Preview> | undefined> {
    const stored = await this.read<StoredPreview<Preview>>(`${this.previews}/${version}`);
    if (stored !== undefined) return stored;
    const next = (await this.listVersions()).find((one) => one > version);
    return next === undefined ? undefined : this.readPreview(next);
  }

  async writePreview(stored: StoredPreview<Preview>, version = 0): Promise<void> {
    await this.write(`${this.previews}/${version}`, stored);
  }

  /** Writes versions until the last one has the change, and then removes the earlier ones. */
  async replacePreview(change: (preview: Preview) => Preview): Promise<void> {
    const earlier = await this.listVersions();
    const last = earlier.pop() ?? 0;
    const stored = await this.readPreview(last);
    if (stored === undefined) return;
    const preview = change(stored.preview);
    if (JSON.stringify(preview) !== JSON.stringify(stored.preview)) {
      await this.writePreview({ ...stored, preview }, last + 1);
      return this.replacePreview(change);
    }
    for (const version of earlier) await this.client.artifacts.removeRecord?.(`${this.previews}/${version}`);
  }

  async remove(): Promise<void> {
    await this.client.artifacts.removeRecords?.(this.previews);
  }

  protected async listVersions(folder = this.previews): Promise<number[]> {
    const versions: number[] = [];
    for await (const { name } of this.client.artifacts.listRecords?.(folder) ?? [])
      versions.push(Number(name.split('/').at(-1)));
    return versions.filter(Number.isInteger).sort((a, b) => a - b);
  }

  protected async read<Value>(name: string): Promise<Value | undefined> {
    const content = await this.client.artifacts.recall(name);
    return content && (JSON.parse(gunzipSync(content).toString()) as Value);
  }

  protected async write(name: string, value: object): Promise<boolean> {
    const content = gzipSync(JSON.stringify(value));
    return content.equals(await this.client.artifacts.record(name, content));
  }
}
