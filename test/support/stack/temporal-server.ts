/** Temporal's production server on PostgreSQL, with mutual TLS. */
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Connection } from '@temporalio/client';
import { msToTs } from '@temporalio/common';
import { temporal } from '@temporalio/proto';
import { stringify } from 'yaml';
import { freePort } from '../../../examples/fleet/s3-server';
import { NEEDS_ATTENTION_ATTRIBUTE } from '../../../src/core/naming/names';
import { pickPort } from '../../../src/workers/local-server';
import {
  type ControllerOptions,
  controllerEnvironment,
  serverArguments,
} from '../../../src/workers/local-server/settings';
import type { TemporaryFolder } from '../temporary-folder';
import { type Certificates, SERVER_NAME, createCertificates } from './certificates';
import { installTemporal, run } from './install';
import { LOGIN, type Postgres } from './postgres';
import { ServerProcess } from './server-process';

const PLUGIN = 'postgres12';
/** The databases, each with the name of its schema. */
const DATABASES = { temporal: 'postgresql/v12/temporal', visibility: 'postgresql/v12/visibility' };
const KEYWORD = temporal.api.enums.v1.IndexedValueType.INDEXED_VALUE_TYPE_KEYWORD;

export interface TemporalServer {
  readonly process: ServerProcess;
  /** The variables with which a client or worker connects. */
  readonly environment: Readonly<Record<string, string>>;
}

/** Starts the server with default settings. `controller` only turns on the worker controller. */
export async function startTemporal(
  postgres: Postgres,
  folder: TemporaryFolder,
  controller?: ControllerOptions,
): Promise<TemporalServer> {
  const programs = await installTemporal();
  await createSchemas(programs.sql, postgres);
  const certificates = await createCertificates(folder.path);
  const port = await freePort();
  const address = `127.0.0.1:${port}`;
  const filepath = folder.write('dynamic.yaml', stringify(controller ? controllerSettings(controller) : {}));
  const config = {
    ...(await configOf(port, postgres, certificates)),
    dynamicConfigClient: { filepath, pollInterval: '1h' },
  };
  const file = folder.write('temporal.yaml', stringify(config, { aliasDuplicateObjects: false }));
  const server = new ServerProcess(programs.server, ['--config-file', file, '--allow-no-auth', 'start'], {
    env: { AWS_EC2_METADATA_DISABLED: 'true', ...(controller && controllerEnvironment(controller)) },
  });
  await prepareNamespace(server, address, certificates);
  const environment = {
    TEMPORAL_ADDRESS: address,
    TEMPORAL_TLS_SERVER_NAME: SERVER_NAME,
    TEMPORAL_TLS_SERVER_CA_CERT_PATH: certificates.authority.certFile,
    TEMPORAL_TLS_CLIENT_CERT_PATH: certificates.client.certFile,
    TEMPORAL_TLS_CLIENT_KEY_PATH: certificates.client.keyFile,
  };
  return { process: server, environment };
}

async function createSchemas(tool: string, postgres: Postgres): Promise<void> {
  const server = ['--plugin', PLUGIN, '--endpoint', '127.0.0.1', '--port', `${postgres.port}`];
  const login = ['--user', LOGIN.user, '--password', LOGIN.password];
  for (const [name, schema] of Object.entries(DATABASES)) {
    await postgres.createDatabase(name);
    const args = [...server, ...login, '--database', name];
    await run(tool, [...args, 'setup-schema', '--version', '0.0']);
    await run(tool, [...args, 'update-schema', '--schema-name', schema]);
  }
}

function controllerSettings(controller: ControllerOptions): object {
  const settings = serverArguments({ port: 1, controller })
    .filter((argument) => argument.startsWith('workercontroller.'))
    .map((argument) => argument.split('='));
  return Object.fromEntries(settings.map(([key, json = '']) => [key, [{ value: JSON.parse(json) }]]));
}

async function configOf(port: number, postgres: Postgres, certificates: Certificates): Promise<object> {
  const store = (databaseName: string, maxConns: number): object => {
    const connection = { connectAddr: `127.0.0.1:${postgres.port}`, connectProtocol: 'tcp', ...LOGIN };
    return { sql: { pluginName: PLUGIN, databaseName, ...connection, maxConns, maxIdleConns: maxConns } };
  };
  const authorities = [certificates.authority.certFile];
  const tls = {
    server: { ...certificates.server, requireClientAuth: true, clientCaFiles: authorities },
    client: { serverName: SERVER_NAME, rootCaFiles: authorities },
  };
  const services: Record<string, object> = {};
  // The schema stores a membership port in a SMALLINT, and the ports that the system picks are too large.
  const lowPort = randomInt(20_000, 32_000);
  for (const [index, name] of ['frontend', 'history', 'matching', 'worker'].entries()) {
    const grpcPort = name === 'frontend' ? port : await freePort();
    const membershipPort = await pickPort([0, 100, 200].map((offset) => lowPort + offset + index));
    services[name] = { rpc: { grpcPort, membershipPort, bindOnLocalHost: true } };
  }
  const cluster = { enabled: true, initialFailoverVersion: 1, rpcAddress: `127.0.0.1:${port}` };
  return {
    log: { stdout: true, level: 'warn' },
    persistence: {
      defaultStore: 'temporal',
      visibilityStore: 'visibility',
      numHistoryShards: 4,
      datastores: { temporal: store('temporal', 20), visibility: store('visibility', 4) },
    },
    global: { membership: { broadcastAddress: '127.0.0.1' }, tls: { internode: tls, frontend: tls } },
    services,
    clusterMetadata: {
      failoverVersionIncrement: 10,
      masterClusterName: 'active',
      currentClusterName: 'active',
      clusterInformation: { active: cluster },
    },
  };
}

/** Creates the namespace `default` and the search attribute, as docs/guides/production.md tells an operator to. */
async function prepareNamespace(
  server: ServerProcess,
  address: string,
  { authority, client }: Certificates,
): Promise<void> {
  const tls = {
    serverNameOverride: SERVER_NAME,
    serverRootCACertificate: readFileSync(authority.certFile),
    clientCertPair: { crt: readFileSync(client.certFile), key: readFileSync(client.keyFile) },
  };
  const connection = Connection.lazy({ address, tls, channelArgs: { 'grpc.enable_http_proxy': 0 } });
  const { workflowService, operatorService } = connection;
  const namespace = 'default';
  const { name } = NEEDS_ATTENTION_ATTRIBUTE;
  try {
    await server.waitUntil(() =>
      workflowService.registerNamespace({ namespace, workflowExecutionRetentionPeriod: msToTs('1 day') }),
    );
    await server.waitUntil(() =>
      operatorService.addSearchAttributes({ namespace, searchAttributes: { [name]: KEYWORD } }),
    );
    // The server's caches take some seconds to learn of both.
    await server.waitUntil(() =>
      workflowService.countWorkflowExecutions({ namespace, query: `${name} = "no"` }),
    );
  } finally {
    await connection.close();
  }
}
