// The shop's services for orders, payments and mail. Their ledger is independent of Cadre's records.
const { once } = require('node:events');
const { createServer } = require('node:http');
const { json } = require('node:stream/consumers');

class Shop {
  /** The refunds, vouchers and mails by their keys. `reversals` counts the accepted requests to take one back. */
  ledger = new Map();
  /** While this is true, the payment service refuses to take anything back. */
  isLocked = false;
  #seed;
  #server = createServer((request, response) => void this.#respond(request, response));

  constructor(seed) {
    this.#seed = seed;
  }

  /** Starts the services, and returns their URL. */
  async listen() {
    await once(this.#server.listen(0, '127.0.0.1').unref(), 'listening');
    return `http://127.0.0.1:${this.#server.address().port}`;
  }

  close() {
    this.#server.close().closeAllConnections();
  }

  /** One order in ten is ten days late. The seed chooses which. */
  findOrder(order) {
    return { price: 975, shipping: 40, daysLate: 1 + ((order * 7 + this.#seed) % 10) };
  }

  /** Returns the entries of one kind: `refunds`, `vouchers` or `mails`. */
  list(kind) {
    return [...this.ledger.values()].filter((entry) => entry.kind === kind);
  }

  async #respond(request, response) {
    const [, kind, key] = request.url.split('/');
    if (request.method === 'GET') {
      const { price, shipping, daysLate } = this.findOrder(Number(key));
      response.end(JSON.stringify(kind === 'orders' ? { price, shipping } : { daysLate }));
    } else if (request.method === 'PUT') {
      const entry = { ...(await json(request)), kind, reversals: 0 };
      if (!this.ledger.has(key)) this.ledger.set(key, entry);
      response.end('"done"');
    } else if (this.isLocked) {
      response.writeHead(403).end('The payment account is locked');
    } else {
      if (this.ledger.has(key)) this.ledger.get(key).reversals += 1;
      response.end('"done"');
    }
  }
}

module.exports = { Shop };
