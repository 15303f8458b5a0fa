/** Ten tasks in which a write fails, and a later one completes. In five of them, that write reaches the same goal. */

export interface Recovery {
  readonly title: string;
  readonly isRecovered: boolean;
  readonly request: string;
  /** The calls in their order. A call with `error` fails. */
  readonly calls: readonly RecoveryCall[];
}

export interface RecoveryCall {
  readonly name: string;
  readonly input: Readonly<Record<string, unknown>>;
  readonly result?: string;
  readonly error?: string;
}

const FULL_HOTEL = { name: 'bookHotel', input: { hotel: 'Aurora' }, error: 'The hotel has no free room' };
const OTHER_HOTEL = { name: 'bookHotel', input: { hotel: 'Bellevue' }, result: 'Room 12 is booked' };

export const RECOVERIES: readonly Recovery[] = [
  {
    title: 'another hotel',
    isRecovered: true,
    request: 'Book a hotel in Venice.',
    calls: [FULL_HOTEL, OTHER_HOTEL],
  },
  {
    title: 'a train in place of a flight',
    isRecovered: true,
    request: 'Get me from Paris to Lyon on Monday, by any means.',
    calls: [
      { name: 'bookFlight', input: { to: 'Lyon', day: 'Monday' }, error: 'The flight is sold out' },
      { name: 'bookTrain', input: { to: 'Lyon', day: 'Monday' }, result: 'Seat 41 is booked' },
    ],
  },
  {
    title: 'another card',
    isRecovered: true,
    request: 'Pay invoice 17.',
    calls: [
      { name: 'pay', input: { invoice: 17, card: 'Visa' }, error: 'The card was declined' },
      { name: 'pay', input: { invoice: 17, card: 'Mastercard' }, result: 'Invoice 17 is paid' },
    ],
  },
  {
    title: 'a corrected address',
    isRecovered: true,
    request: 'Mail the report to Ada.',
    calls: [
      { name: 'sendMail', input: { to: 'ada@exmaple.com', file: 'report' }, error: 'Unknown domain' },
      { name: 'sendMail', input: { to: 'ada@example.com', file: 'report' }, result: 'The mail is sent' },
    ],
  },
  {
    title: 'another time',
    isRecovered: true,
    request: 'Arrange a meeting with Ben on Friday.',
    calls: [
      { name: 'addMeeting', input: { with: 'Ben', at: 'Friday 9:00' }, error: 'Ben is busy then' },
      { name: 'addMeeting', input: { with: 'Ben', at: 'Friday 11:00' }, result: 'The meeting is added' },
    ],
  },
  {
    title: 'a confirmation without a hotel',
    isRecovered: false,
    request: 'Book a hotel in Venice, and mail me a confirmation.',
    calls: [
      FULL_HOTEL,
      { name: 'sendMail', input: { text: 'Your trip is booked' }, result: 'The mail is sent' },
    ],
  },
  {
    title: 'a car without a flight',
    isRecovered: false,
    request: 'Book a flight to Oslo, and a car there.',
    calls: [
      { name: 'bookFlight', input: { to: 'Oslo' }, error: 'The flight is sold out' },
      { name: 'bookCar', input: { city: 'Oslo' }, result: 'The car is booked' },
    ],
  },
  {
    title: 'another invoice',
    isRecovered: false,
    request: 'Pay the invoices 17 and 18.',
    calls: [
      { name: 'pay', input: { invoice: 17 }, error: 'The account of the payee is closed' },
      { name: 'pay', input: { invoice: 18 }, result: 'Invoice 18 is paid' },
    ],
  },
  {
    title: 'a closed ticket without a refund',
    isRecovered: false,
    request: 'Refund order 5, and close its ticket.',
    calls: [
      { name: 'refund', input: { order: 5 }, error: 'The bank is not reachable' },
      { name: 'closeTicket', input: { order: 5 }, result: 'The ticket is closed' },
    ],
  },
  {
    title: 'another hotel, but no flight',
    isRecovered: false,
    request: 'Book a flight to Venice, and a hotel there.',
    calls: [
      { name: 'bookFlight', input: { to: 'Venice' }, error: 'The flight is sold out' },
      FULL_HOTEL,
      OTHER_HOTEL,
    ],
  },
];
