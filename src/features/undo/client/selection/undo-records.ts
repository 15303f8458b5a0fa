/**
 * The records of an undo by selection.
 *
 * 1. The preview is in the folder of its team and its token, and never changes.
 * 2. Versions of the progress are numbered from 1 without gaps. Of two writers, one gets the next number.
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

export class UndoRecords {
  readonly folder: string;
  private readonly artifacts: ArtifactStore;

  constructor(client: UndoClient, token: string) {
    this.artifacts = client.artifacts;
    this.folder = `${undosFolder(client)}/${token}`;
  }

  readPreview(): Promise<StoredPreview | undefined> {
    return this.read('preview');
  }

  async writePreview(stored: StoredPreview): Promise<void> {
    await this.write('preview', stored);
  }

  async readProgress({ runs }: SelectionUndoPreview): Promise<Progress> {
    const value: Progress = { version: 0, runs: runs.map(() => ({ status: 'pending' })) };
    return (await findLastRecord({ number: 0, value }, (number) => this.read<Progress>(`progress/${number}`)))
      .value;
  }

  /** Returns false if this version exists with other content. */
  writeProgress(progress: Progress): Promise<boolean> {
    return this.write(`progress/${progress.version}`, progress);
  }

  private async read<Value>(name: string): Promise<Value | undefined> {
    const content = await this.artifacts.recall(`${this.folder}/${name}`);
    return content && (JSON.parse(gunzipSync(content).toString()) as Value);
  }

  private async write(name: string, value: object): Promise<boolean> {
    const content = gzipSync(JSON.stringify(value));
    return content.equals(await this.artifacts.record(`${this.folder}/${name}`, content));
  }
}
