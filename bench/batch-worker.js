// A worker process of batch-growth.js. Arguments: address of the server, folder of the artifacts.
const { NativeConnection } = require('@temporalio/worker');
const { FileArtifactStore } = require('../dist/client');
const { CadreWorker } = require('../dist/workers');
const { installRuntime } = require('../dist/workers/runtime');
const team = require('./batch.config');

async function main([address, folder]) {
  installRuntime('ERROR');
  const connection = await NativeConnection.connect({ address });
  const worker = await CadreWorker.create({ connection, ...team, artifacts: new FileArtifactStore(folder) });
  process.on('SIGTERM', () => worker.shutdown());
  const running = worker.run();
  process.send('ready');
  await running;
  await connection.close();
  process.disconnect();
}

void main(process.argv.slice(2));
