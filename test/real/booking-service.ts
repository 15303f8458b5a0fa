import { once } from 'node:events';
import { type IncomingMessage, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

export interface Booking {
  readonly what: string;
  readonly city: string;
  isUndone: boolean;
}

/** The service behind `examples/trip/travel-api.ts`. It makes one booking per key, and refuses none. */
export class BookingService {
  /** All bookings by their path, including the undone ones. */
  readonly bookings = new Map<string, Booking>();
  private readonly server = createServer((request, response) => {
    this.answer(request).then(
      (text) => response.end(text),
      () => response.destroy(),
    );
  });

  static async start(): Promise<BookingService> {
    const service = new BookingService();
    await once(service.server.listen(0, '127.0.0.1'), 'listening');
    return service;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  async close(): Promise<void> {
    this.server.closeAllConnections();
    await once(this.server.close(), 'close');
  }

  private async answer(request: IncomingMessage): Promise<string> {
    const { method, url: path = '/' } = request;
    if (method === 'DELETE') {
      const booking = this.bookings.get(path);
      if (booking !== undefined) booking.isUndone = true;
      return '';
    }
    const { what, city } = (await json(request)) as Pick<Booking, 'what' | 'city'>;
    this.bookings.set(path, { what, city, isUndone: false });
    return `booked: ${what} in ${city}`;
  }
}
