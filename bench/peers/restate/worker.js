// A Restate worker: an HTTP/2 endpoint with the handlers of the benchmark. Sends its port to the driver.
const { createServer } = require('node:http2');
const { RestatePromise, createEndpointHandler, service } = require('@restatedev/restate-sdk');
const { classify } = require('../classify');
const { chunksOf } = require('../work');

const step = (context, value) => context.run('step', () => value);
const ask = (context, model, row) => context.run('classify', () => classify(model, row));

const handlers = {
  one: async (context, input) => step(context, input),
  three: async (context, input) => step(context, await step(context, await step(context, input))),
  async sequence(context, { model, rows }) {
    const outputs = [];
    for (const row of rows) outputs.push(await ask(context, model, row));
    return outputs;
  },
  async waves(context, { model, rows, atOnce }) {
    const outputs = [];
    for (const wave of chunksOf(rows, atOnce))
      outputs.push(...(await RestatePromise.all(wave.map((row) => ask(context, model, row)))));
    return outputs;
  },
};

const server = createServer(createEndpointHandler({ services: [service({ name: 'bench', handlers })] }));
server.listen(0, '127.0.0.1', () => process.send(server.address().port));
