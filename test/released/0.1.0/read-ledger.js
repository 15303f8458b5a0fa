// Prints the ledger's entry for the effect `reserve` of an action: node read-ledger.js ACTION
const { FileLedger } = require('cadre/worker');

async function main() {
  const ledger = new FileLedger('data/ledger.db');
  const effect = { action: process.argv[2], agent: 'stock', name: 'reserve' };
  console.log(JSON.stringify(await ledger.begin(effect, { id: 'late', resolutions: 0, attemptAt: 0 })));
  await ledger.close();
}

main().catch((error) => console.log(JSON.stringify({ error: String(error) })));
