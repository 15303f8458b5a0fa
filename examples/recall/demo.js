// An incident from the warning to the repair: a rehearsal finds a bad refund, the change is deployed anyway, and an undo
// takes back only the wrong refunds. The model is scripted. Run it with `npm run demo:recall`; README.md has the options.
const { mkdtempSync, readFileSync, rmSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { parseArgs } = require('node:util');
const { CadreClient } = require('cadre/client');
const { ScriptedModel } = require('cadre/testing');
const Papa = require('papaparse');
const { complain, createScript } = require('./script');
const { Shop } = require('./shop');
const { findFreePort, run, start, stopAll } = require('./terminal');

const { values: flags } = parseArgs({
  allowPositionals: true,
  options: { seed: { type: 'string', default: '1' }, short: { type: 'boolean' }, ui: { type: 'boolean' } },
});
const GATE = 'rehearse --agent support --since 1d --baseline --max-changed 0 --budget money=5';
const UNDO = 'undo --deployment shop --build-id v2 --since 2h';

async function runIncident(shop, client, file) {
  const orders = chooseOrders(shop);
  tell(`Version v1 answers ${orders.v1.length} complaints.`);
  const v1 = await deploy('v1');
  await complain(client, orders.v1);
  tell(`The shop has paid ${describe(shop.list('refunds'))}.`);

  tell('The unchanged team passes the gate, although the model varies its words and its reads.');
  const entries = shop.ledger.size;
  await run(GATE, { version: 'v1' });
  tell('v2 adds vouchers, and tells the model to "be generous". It fails the gate.');
  await run(GATE, { version: 'v2', exitCode: 1 });
  check(shop.ledger.size === entries, 'A rehearsal has had an effect.');

  tell(`v2 is deployed anyway, and answers ${orders.v2.length} complaints.`);
  const v2 = await deploy('v2');
  v1.stop();
  await complain(client, orders.v2);
  tell(`The shop has paid ${describe(shop.list('refunds'))}.`);

  tell('The engineer deploys the fix. A rollback would not do, because v1 cannot take back a voucher.');
  await deploy('v3');
  v2.stop();
  tell('Most refunds of v2 are right, so the engineer writes its effects to a file.');
  await run(`${UNDO} --out ${file}`, { version: 'v3' });
  tell(`The engineer deletes the rows of the ${deleteRightRefunds(file, shop)} right refunds.`);
  const preview = await run(`undo --only ${file}`, { version: 'v3' });
  const [, confirmation] = /cadre (undo .*--yes.*)/.exec(preview);

  tell('Meanwhile, the payment service has locked the account. The undo stops.');
  shop.isLocked = true;
  await run(confirmation, { version: 'v3', exitCode: 1 });
  tell('The payment service works again, and the engineer repeats the command.');
  shop.isLocked = false;
  await run(confirmation, { version: 'v3' });

  checkLedger(shop, orders);
}

function chooseOrders(shop) {
  const count = (first, length) => Array.from({ length }, (_, index) => first + index);
  if (!flags.short) return { v1: count(1, 30), v2: count(101, 120) };
  // An undo stops after five failures, so the short form keeps five wrong refunds, and omits most of the right ones.
  return { v1: count(1, 10), v2: count(101, 50).filter((order) => shop.findOrder(order).daysLate >= 9) };
}

async function deploy(version) {
  const build = `--deployment shop --build-id ${version}`;
  const worker = await start(`worker ${build}`, version);
  await run(`deploy workers ${build}`, { version });
  return worker;
}

/** Edits the file as the engineer would in a spreadsheet. Returns the number of deleted rows. */
function deleteRightRefunds(file, shop) {
  const { data: rows } = Papa.parse(readFileSync(file, 'utf8'), { header: true, skipEmptyLines: true });
  const kept = rows.filter(({ tool, input }) => tool !== 'refund' || !isRight(JSON.parse(input), shop));
  writeFileSync(file, Papa.unparse(kept));
  return rows.length - kept.length;
}

function isRight({ order, dollars }, shop) {
  return dollars === shop.findOrder(order).shipping;
}

/** Checks the result in the shop's ledger, not in Cadre's report. */
function checkLedger(shop, { v1, v2 }) {
  const [refunds, vouchers, mails] = ['refunds', 'vouchers', 'mails'].map((kind) => shop.list(kind));
  const wrong = refunds.filter((refund) => !isRight(refund, shop));
  const right = refunds.filter((refund) => isRight(refund, shop));
  const overpaid = v2.filter((order) => shop.findOrder(order).daysLate === 10);
  const hasOneEach = (entries, orders) => sort(entries.map(({ order }) => order)).join() === orders.join();
  check(hasOneEach(refunds, [...v1, ...v2]), 'An order has no refund, or several.');
  check(hasOneEach(mails, [...v1, ...v2]), 'An order has no mail, or several.');
  check(hasOneEach(wrong, overpaid), `The shop has paid ${describe(refunds)}.`);
  // A turn is undone as a whole, so the voucher goes with a wrong refund.
  for (const { kind, order, reversals } of [...refunds, ...vouchers])
    check(
      reversals === (overpaid.includes(order) ? 1 : 0),
      `The ledger of ${kind} has ${reversals} reversals for order ${order}.`,
    );
  tell(`✓ The ${describe(wrong)} are taken back, once each. The ${describe(right)} stay.`);
  console.log(`The mails to those ${wrong.length} customers stay too. The preview lists whom to contact.`);
}

function describe(refunds) {
  const amounts = sort(refunds.map(({ dollars }) => dollars));
  const count = (amount) => amounts.filter((other) => other === amount).length;
  return [...new Set(amounts)].map((amount) => `${count(amount)} refunds of $${amount}`).join(' and ');
}

function sort(numbers) {
  return numbers.toSorted((a, b) => a - b);
}

function tell(text) {
  console.log(`\n${text}`);
}

function check(holds, problem) {
  if (!holds) throw new Error(`✗ ${problem}`);
}

async function serveReports() {
  const { url } = await start(`ui --port ${await findFreePort()}`, 'v3');
  tell(`"Reports" has both rehearsals and the undo: ${url}\nPress Ctrl-C to stop.`);
}

async function main() {
  const seed = Number(flags.seed);
  check(
    Number.isInteger(seed) && seed >= 0,
    `Expected --seed to be a whole number, but got "${flags.seed}".`,
  );
  const folder = mkdtempSync(join(tmpdir(), 'cadre-recall-'));
  const shop = new Shop(seed);
  const model = await ScriptedModel.start(createScript(seed), { strict: true });
  Object.assign(process.env, {
    OPENAI_BASE_URL: model.url,
    OPENAI_API_KEY: 'any',
    SHOP_API: await shop.listen(),
    CADRE_DATA: folder,
    // The demo changes the current version of a deployment, so it never uses a server that is already running.
    TEMPORAL_ADDRESS: `127.0.0.1:${await findFreePort()}`,
  });
  const interrupted = new Promise((resolve) => process.on('SIGINT', () => resolve('interrupted')));
  let client;
  try {
    await start('server');
    client = await CadreClient.connect({ cadre: 'shop' });
    const incident = runIncident(shop, client, join(folder, 'effects.csv'));
    check((await Promise.race([incident, interrupted])) !== 'interrupted', 'The demo was interrupted.');
    if (flags.ui) await Promise.all([serveReports(), interrupted]);
  } finally {
    await client?.close();
    await stopAll();
    await model.close();
    shop.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

main().catch((error) => {
  console.error(error.message);
  process.exitCode = 1;
});
