/**
 * The records of an undo by selection.
 *
 * 1. The preview is in the folder of its team and its token, and only a deletion replaces it. The progress has no ids.
 * 2. Versions of the progress are numbered from 1 without gaps. Only one writer gets each number.
 */
import { gunzipSync, gzipSync } from 'node:zlib';
import type { Client } from '@temporalio/client';
import type { ArtifactStore } from '../../../../storage/artifact-store';
import { findLastRecord } from '../../../../storage/find-last-record';
import { digest } from '../../../../util/digest';
import type { RunProgress, SelectionUndoPreview } from '../../core/selection-undo';

export interface UndoClient {
  readonly temporal: Client;
  readonly artifacts: ArtifactStore;
  readonly cadre: string;
}

export interface StoredPreview {
  readonly preview: SelectionUndoPreview;
  /** The times as the user gave them, such as `2h`. */
  readonly given: { readonly since?: unknown; readonly until?: unknown };
}

export interface Progress {
  readonly version: number;
  /** The start of the workflow that has written this version. */
  readonly start?: string;
  /** In the order of the preview's runs. */
  readonly runs: readonly RunProgress[];
}

export function undosFolder({ temporal, cadre }: UndoClient): string {
  return `undos/${digest(`${temporal.options.namespace}\n${cadre}`, 32)}`;
}

/** Returns the time of the last write, by token. */
export async function listWrites(
  client: UndoClient,
  part: 'previews' | 'progress',
): Promise<Map<string, number>> {
  const times = new Map<string, number>();
  for await (const { name, writtenAt } of client.artifacts.listRecords?.(`${undosFolder(client)}/${part}`) ??
    []) {
    const token = name.split('/')[3] ?? '';
    times.set(token, Math.max(times.get(token) ?? 0, writtenAt));
  }
  return times;
}

export class UndoRecords {
  private readonly previews: string;
  private readonly progress: string;
  private readonly artifacts: ArtifactStore;

  constructor(client: UndoClient, token: string) {
    this.artifacts = client.artifacts;
    this.previews = `${undosFolder(client)}/previews/${token}`;
    this.progress = `${undosFolder(client)}/progress/${token}`;
  }

  /** Returns the oldest version, so that a repeated deletion finds what an interrupted one has left. */
  async readPreview(version = 0): Promise<StoredPreview | undefined> {
    const stored = await this.read<StoredPreview>(`${this.previews}/${version}`);
    if (stored !== undefined) return stored;
    const next = (await this.listVersions()).find((one) => one > version);
    return next === undefined ? undefined : this.readPreview(next);
  }

  async writePreview(stored: StoredPreview, version = 0): Promise<void> {
    await this.write(`${this.previews}/${version}`, stored);
  }

  /** Writes versions until the last one has the change, and then removes the earlier ones. */
  async replacePreview(change: (preview: SelectionUndoPreview) => SelectionUndoPreview): Promise<void> {
    const earlier = await this.listVersions();
    const last = earlier.pop() ?? 0;
    const stored = await this.readPreview(last);
    if (stored === undefined) return;
    const preview = change(stored.preview);
    if (JSON.stringify(preview) !== JSON.stringify(stored.preview)) {
      await this.writePreview({ ...stored, preview }, last + 1);
      return this.replacePreview(change);
    }
    for (const version of earlier) await this.artifacts.removeRecord?.(`${this.previews}/${version}`);
  }

  async remove(): Promise<void> {
    for (const folder of [this.progress, this.previews]) await this.artifacts.removeRecords?.(folder);
  }

  async readProgress({ runs }: SelectionUndoPreview): Promise<Progress> {
    const value: Progress = { version: 0, runs: runs.map(() => ({ status: 'pending' })) };
    return (
      await findLastRecord({ number: 0, value }, (number) =>
        this.read<Progress>(`${this.progress}/${number}`),
      )
    ).value;
  }

  /** Returns false if this version exists with other content. */
  writeProgress(progress: Progress): Promise<boolean> {
    return this.write(`${this.progress}/${progress.version}`, progress);
  }

  private async listVersions(): Promise<number[]> {
    const versions: number[] = [];
    for await (const { name } of this.artifacts.listRecords?.(this.previews) ?? [])
      versions.push(Number(name.split('/').at(-1)));
    return versions.filter(Number.isInteger).sort((a, b) => a - b);
  }

  private async read<Value>(name: string): Promise<Value | undefined> {
    const content = await this.artifacts.recall(name);
    return content && (JSON.parse(gunzipSync(content).toString()) as Value);
  }

  private async write(name: string, value: object): Promise<boolean> {
    const content = gzipSync(JSON.stringify(value));
    return content.equals(await this.artifacts.record(name, content));
  }
}
