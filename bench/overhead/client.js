/** The client of one variant, in its own process. For each `{ work, count }`, it sends back the time in ms. */
const { randomUUID } = require('node:crypto');
const { CadreClient } = require('../../dist/client');
const { promptOf } = require('../model/look');

const prompt = () => `${promptOf({ calls: 2 })} ${randomUUID()}`;

const WORKS = {
  async tasks(client, count) {
    for (let done = 0; done < count; done += 1) await (await client.start('tour', prompt())).result();
  },
  async rows(client, count) {
    const batch = await client.batch({
      task: 'tour',
      rows: Array.from({ length: count }, prompt),
      atOnce: 50,
    });
    for await (const row of batch) if (row.kind !== 'completed') throw new Error(JSON.stringify(row));
  },
};

const connecting = CadreClient.connect({ cadre: process.argv[2] });
process.on('message', (message) => void measure(message));

async function measure({ work, count }) {
  const client = await connecting;
  const began = performance.now();
  await WORKS[work](client, count);
  process.send(performance.now() - began);
}
