import { renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { BUCKET, CREDENTIALS } from '../../examples/fleet/s3-server';
import { LambdaEmulator } from '../../src/testing';
import { startDevServer } from '../support/dev-server';
import { isAllowedForFunction } from '../support/function-role';
import { InstalledProject } from '../support/installed-project';
import { RealS3 } from '../support/real-s3';
import { startPolicyProxy } from '../support/s3-policy';
import { TemporaryFolder } from '../support/temporary-folder';
import { installTeam } from './install-team';

export interface DeployOptions {
  /** Version or tag of the Temporal SDK. */
  readonly sdk: string;
  /** True if other packages keep the versions in the repository's lock file. */
  readonly locked: boolean;
  /** True if the team has an agent with the default sandbox. */
  readonly hasWorkspaces: boolean;
  /** Variables that the agents need. */
  readonly variables: Readonly<Record<string, string>>;
  /** Registers a clean-up. The caller runs them in reverse order, also after a failed deployment. */
  readonly defer: (cleanUp: () => unknown) => void;
}

export interface DeployedTeam {
  /** The project, with the variables of the team's servers. */
  readonly project: InstalledProject;
  readonly emulator: LambdaEmulator;
  readonly zippedBytes: number;
  /** Output of `cadre deploy lambda`. */
  readonly deployment: string;
  /** The function's requests that its role has forbidden. */
  readonly denied: readonly string[];
}

const FUNCTION = 'press:1';

/** Installs a team, builds its function, and deploys the unzipped folder as the team's only worker. */
export async function deployTeam(options: DeployOptions): Promise<DeployedTeam> {
  const { sdk, locked, hasWorkspaces, variables, defer } = options;
  const s3 = await RealS3.start();
  defer(() => s3.close());
  const source = new InstalledProject();
  defer(() => source.remove());
  if (locked) source.lockAsRepository();
  await installTeam(source, sdk, hasWorkspaces);
  await source.cadre('build', 'lambda', 'lambda.ts', '--arch', process.arch);

  const machine = new TemporaryFolder();
  defer(() => machine.remove());
  const zip = join(machine.path, 'function.zip');
  // The AWS CLI also uses Python's zipfile.
  await source.run('python3', '-m', 'zipfile', '--create', zip, join('build', 'lambda'));
  await source.run('python3', '-m', 'zipfile', '--extract', zip, machine.path);

  const emulator = await LambdaEmulator.start({ functions: {} });
  defer(() => emulator.stop());
  const server = await startDevServer({ controller: { awsEndpoint: emulator.url } });
  defer(() => server.stop());
  const environment = {
    ...variables,
    HOME: machine.path,
    TEMPORAL_ADDRESS: server.address,
    CADRE_ARTIFACTS: `s3://${BUCKET}/cadre?endpoint=http://127.0.0.1:${s3.port}`,
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    AWS_SESSION_TOKEN: '',
    AWS_REGION: 'us-east-1',
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  const handler = join(machine.path, 'lambda', 'index.js');
  const proxy = await startPolicyProxy(s3.port, isAllowedForFunction);
  defer(() => proxy.close());
  const CADRE_ARTIFACTS = `s3://${BUCKET}/cadre?endpoint=http://127.0.0.1:${proxy.port}`;
  await emulator.deploy(FUNCTION, {
    handler,
    timeout: 600,
    environment: { ...environment, CADRE_ARTIFACTS },
  });

  // Move the project, so that the function cannot use an absolute path from its build.
  const project = new InstalledProject({}, { ...environment, AWS_ENDPOINT_URL_LAMBDA: emulator.url });
  defer(() => project.remove());
  project.folder.remove();
  renameSync(source.folder.path, project.folder.path);

  const deployment = await project
    .cadre('deploy', 'lambda', '--arn', emulator.arn(FUNCTION))
    .catch(withLog(emulator));
  return { project, emulator, zippedBytes: statSync(zip).size, deployment, denied: proxy.denied };
}

/** Returns an error handler that adds the end of the function's log to the error. */
export function withLog({ logs, invocations }: LambdaEmulator): (error: Error) => never {
  return ({ message }) => {
    const lines = [
      ...logs.slice(-60).map(({ line }) => line),
      ...invocations.flatMap(({ error }) => error ?? []),
    ];
    throw new Error(`${message}\nLog of the function:\n${lines.join('\n')}`);
  };
}
