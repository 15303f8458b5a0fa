/** Deploys releases and rolls them back. Their workers stop as soon as `client.workers.check` allows it. */
import type { CadreClient } from '../../src/assembly/cadre-client';
import { DEPLOYMENT, type Machine, STABLE_VERSION } from './machine';

/** Server settings with which a version drains within a run. */
export const DRAINAGE_SETTINGS = [
  { key: 'matching.wv.VersionDrainageStatusVisibilityGracePeriod', value: '30s' },
  { key: 'matching.wv.VersionDrainageStatusRefreshInterval', value: '10s' },
];

export class Releases {
  /** Number of releases whose workers were stopped after their rollback. */
  retired = 0;

  /** `machine` runs only the new releases. */
  constructor(
    private readonly client: CadreClient,
    readonly machine: Machine,
  ) {}

  /** Gives the machine a new version, unless tasks still need its last one. Returns false in that case. */
  prepare(): boolean {
    if (this.machine.isInService) return false;
    this.machine.buildId = `release-${this.retired + 1}`;
    return true;
  }

  deploy(): Promise<void> {
    return this.makeCurrent(this.machine.buildId);
  }

  rollBack(): Promise<void> {
    return this.makeCurrent(STABLE_VERSION);
  }

  /** If the advice is wrong, the tasks of the stopped version are lost. */
  async stopIfUnused(): Promise<void> {
    if (!this.machine.isInService) return;
    const versions = await this.client.workers.check({ deployment: DEPLOYMENT }).catch(ignoreOutage);
    if (!versions?.canStop.some(({ buildId }) => buildId === this.machine.buildId)) return;
    await this.machine.retire();
    this.retired += 1;
  }

  private async makeCurrent(buildId: string): Promise<void> {
    const deploy = () => this.client.workers.deploy({ deployment: DEPLOYMENT, buildId });
    // A pause of the server is shorter than a deployment's time limit, so one more try is enough.
    if ((await deploy().catch(ignoreOutage)) === undefined) await deploy();
  }
}

function ignoreOutage(error: { readonly type?: string }): undefined {
  if (error.type !== 'ServerUnreachable') throw error;
  return undefined;
}
