const { CadreClient } = require('../../dist/client');
const { serveTasks } = require('./serve');

async function main() {
  const client = await CadreClient.connect();
  serveTasks(async (id) => {
    const task = await client.start('trip', id, { id });
    return task.result();
  });
}

void main();
