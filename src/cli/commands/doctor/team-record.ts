import type { Client } from '@temporalio/client';
import { livePollers, parseIdentity } from '../../../client/deployment/queue';
import { adopt } from '../../../client/team-record/adopt';
import { formatTeamRecord, teamRecordId } from '../../../client/team-record/team-record';
import { taskQueue } from '../../../core/naming/names';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { type Finding, ok } from './finding';

/** Reports each reason why the team's record refuses this process. Warns if the record of a running team is missing. */
export async function checkTeamRecord(
  client: Client,
  cadre: string,
  artifacts: ArtifactStore,
  add: (finding: Finding) => void,
): Promise<void> {
  const { record, differences } = await adopt(client, cadre, artifacts, {});
  if (record !== undefined && differences.length === 0) add(ok('record', formatTeamRecord(record)));
  if (record === undefined && (await hasAdmittedWorker(client, cadre))) {
    add({
      check: 'record',
      kind: 'warning',
      message: `The team runs, but its schedule "${teamRecordId(cadre)}" is gone, so clients with another store or without the key are not refused`,
      fix: "Start or restart one worker with the team's store and key. It writes the record again.",
    });
  }
  for (const { field, message } of differences) {
    const fix = `Correct the settings of this process. \`cadre adopt ${field}\` shows how to change the record instead.`;
    add({ check: 'record', kind: 'failed', message, fix });
  }
}

/** Only a worker that a record has accepted names its store. */
async function hasAdmittedWorker(client: Client, cadre: string): Promise<boolean> {
  const pollers = await livePollers(client, taskQueue(cadre));
  return pollers.some(({ identity }) => parseIdentity(identity)?.store !== undefined);
}
