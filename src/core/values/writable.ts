/** A type without `readonly` at any depth. AI SDK 7 declares its JSON as read-only, which version 6 would refuse. */
export type Writable<Value> = Value extends Date | Uint8Array
  ? Value
  : Value extends ReadableStream<infer Part>
    ? ReadableStream<Writable<Part>>
    : Value extends readonly (infer Element)[]
      ? Writable<Element>[]
      : Value extends object
        ? { -readonly [Key in keyof Value]: Writable<Value[Key]> }
        : Value;
