import type { Client } from '@temporalio/client';
import { adopt } from '../../../client/team-record/adopt';
import { formatTeamRecord } from '../../../client/team-record/team-record';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { type Finding, ok } from './finding';

/** Reports each reason why the team's record refuses this process. Reports nothing if the team has no record. */
export async function checkTeamRecord(
  client: Client,
  cadre: string,
  artifacts: ArtifactStore,
  add: (finding: Finding) => void,
): Promise<void> {
  const { record, differences } = await adopt(client, cadre, artifacts, {});
  if (record !== undefined && differences.length === 0) add(ok('record', formatTeamRecord(record)));
  for (const { field, message } of differences) {
    const fix = `Correct the settings of this process. \`cadre adopt ${field}\` shows how to change the record instead.`;
    add({ check: 'record', kind: 'failed', message, fix });
  }
}
