// A worker process of ../bill.js. Its argument has the `address` of the server and the folder of the `store`.
const { NativeConnection } = require('@temporalio/worker');
const { FileArtifactStore } = require('../../dist/client');
const { CadreWorker } = require('../../dist/workers');
const { installRuntime } = require('../../dist/workers/runtime');
const team = require('./cadre.config');

async function main({ address, store }) {
  installRuntime('ERROR');
  const connection = await NativeConnection.connect({ address });
  const worker = await CadreWorker.create({ ...team, connection, artifacts: new FileArtifactStore(store) });
  process.on('disconnect', () => process.exit());
  process.send('ready');
  await worker.run();
}

void main(JSON.parse(process.argv[2]));
