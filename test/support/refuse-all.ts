/** The option `answers` of a person who answers each question with no. */
export const REFUSE_ALL: Readonly<Record<string, string>> = new Proxy(
  {},
  {
    getOwnPropertyDescriptor: () => ({ value: 'no', enumerable: true, configurable: true }),
    get: () => 'no',
  },
);
