import { existsSync } from 'node:fs';
import type { ArtifactStore } from '../../../storage/artifact-store';
import type { EffectLedger } from '../../../storage/ledger/effect-ledger';
import { FileLedger } from '../../../storage/ledger/file-ledger';
import { openLedger } from '../../../storage/ledger/open-ledger';
import { openStreams } from '../../../storage/streams/open-streams';
import type { Stores } from './remove';

/** Opens the ledger and the streams for the time of `work`. Does not create a ledger file. */
export async function withStores<Result>(
  artifacts: ArtifactStore,
  given: EffectLedger | undefined,
  work: (stores: Stores) => Promise<Result>,
): Promise<Result> {
  const ledger = given ?? openLedger();
  const file = given === undefined && ledger instanceof FileLedger ? ledger : undefined;
  const streams = openStreams(artifacts);
  try {
    return await work({ ledger: file === undefined || existsSync(file.path) ? ledger : undefined, streams });
  } finally {
    await Promise.all([streams.close(), file?.close()]);
  }
}
