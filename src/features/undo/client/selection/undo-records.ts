/**
 * The records of an undo by selection.
 *
 * 1. The preview is in the folder of its team and its token, and only a deletion replaces it. The progress has no ids.
 * 2. Versions of the progress are numbered from 1 without gaps. Only one writer gets each number.
 */
import { findLastRecord } from '../../../../storage/records/find-last-record';
import type { Recovery } from '../../core/recovery';
import type { RunProgress, SelectionUndoPreview } from '../../core/selection-undo';
import { PreviewRecords, type UndoClient, undosFolder } from './preview-records';

export type { UndoClient };

export interface Progress {
  readonly version: number;
  /** The start of the workflow that has written this version. */
  readonly start?: string;
  /** In the order of the preview's runs. */
  readonly runs: readonly RunProgress[];
  /** Absent if a worker of 0.3.0 has written this version. */
  readonly recovery?: Recovery;
}

export class UndoRecords extends PreviewRecords<SelectionUndoPreview> {
  private readonly progress: string;

  constructor(client: UndoClient, token: string) {
    super(client, 'previews', token);
    this.progress = `${undosFolder(client)}/progress/${token}`;
  }

  override async remove(): Promise<void> {
    await this.client.artifacts.removeRecords?.(this.progress);
    await super.remove();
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
}
