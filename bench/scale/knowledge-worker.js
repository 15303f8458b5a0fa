// A worker process of knowledge.js. Arguments: address of the server, name of the team, folder of the artifacts.
// It answers each message with the number of bytes that it has read from replicas. `{ lateBy }` delays its event loop.
const { NativeConnection } = require('@temporalio/worker');
const { FileArtifactStore } = require('../../dist/client');
const { CadreWorker } = require('../../dist/workers');
const { installRuntime } = require('../../dist/workers/runtime');
const team = require('./knowledge.config');

const READS = ['getWorkflowExecutionHistory', 'getWorkflowExecutionHistoryReverse', 'queryWorkflow'];
const cell = new Int32Array(new SharedArrayBuffer(4));
let bytes = 0;

function countReads({ workflowService }) {
  for (const name of READS) {
    const read = workflowService[name].bind(workflowService);
    workflowService[name] = async (request) => {
      const response = await read(request);
      if (request.execution.workflowId.includes('.agent.'))
        bytes += response.constructor.encode(response).len;
      return response;
    };
  }
}

/** Makes each turn of the event loop take `ms`, without using the CPU. */
function stayLate(ms) {
  Atomics.wait(cell, 0, 0, ms);
  setImmediate(stayLate, ms);
}

async function main([address, cadre, folder]) {
  installRuntime('ERROR');
  const connection = await NativeConnection.connect({ address });
  countReads(connection);
  const artifacts = new FileArtifactStore(folder);
  const worker = await CadreWorker.create({ ...team, cadre, connection, artifacts });
  process.on('disconnect', () => process.exit());
  process.on('message', ({ lateBy }) => {
    if (lateBy !== undefined) stayLate(lateBy);
    process.send(bytes);
  });
  process.send('ready');
  await worker.run();
}

void main(process.argv.slice(2));
