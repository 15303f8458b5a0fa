/** Checks of `cadre doctor` on the installed packages. */
import { buildId } from '../../../workers/build-id';
import { installedSdkProblem, sdkVersion } from '../../../client/sdk';
import { builtBundle } from '../../../workers/bundle/workflow-bundle';
import { type Finding, ok } from './finding';

const NODE_MINIMUM = 26;
/** Earlier versions lose a workflow task if the next one arrives while a local activity runs. */
const SDK_RECOMMENDED_MINOR = 27;

export function checkNode(): Finding {
  const version = process.versions.node;
  if (Number.parseInt(version, 10) >= NODE_MINIMUM) return ok('Node', version);
  const message = `${version} is older than ${NODE_MINIMUM}`;
  return { check: 'Node', kind: 'failed', message, fix: `Install Node ${NODE_MINIMUM} or newer.` };
}

export function checkTemporalSdk(): Finding {
  const problem = installedSdkProblem();
  if (problem === undefined) return checkSdkVersion(sdkVersion());
  return { check: 'SDK', kind: 'failed', message: problem };
}

export function checkSdkVersion(version: string): Finding {
  if (Number(version.split('.')[1]) >= SDK_RECOMMENDED_MINOR) return ok('SDK', `Temporal SDK ${version}`);
  return {
    check: 'SDK',
    kind: 'warning',
    message: `Temporal SDK ${version} can leave a task stuck on a nondeterminism error if its worker is overloaded`,
    fix: `Install version 1.${SDK_RECOMMENDED_MINOR} or newer of all @temporalio packages.`,
  };
}

export function checkBundle(): Finding {
  if (builtBundle() !== undefined) return ok('workflows', `bundle built, build ${buildId()}`);
  const message = `no bundle for version ${sdkVersion()} of the Temporal SDK: the first worker takes about 10 s longer to start`;
  return {
    check: 'workflows',
    kind: 'warning',
    message,
    fix: 'Run `cadre build`, for example when you build an image.',
  };
}
