/** A model that AI SDK 6 and 7 both accept. */
export type PortableModel<Model> = {
  [Key in keyof Model]: Model[Key] extends (options: infer Options) => PromiseLike<infer Result>
    ? (options: Options) => PromiseLike<Writable<Result>>
    : Model[Key];
};

/** A type without `readonly` at any depth. AI SDK 7 declares its JSON as read-only, which version 6 would refuse. */
type Writable<Value> = Value extends Date | Uint8Array
  ? Value
  : Value extends ReadableStream<infer Part>
    ? ReadableStream<Writable<Part>>
    : Value extends readonly (infer Element)[]
      ? Writable<Element>[]
      : Value extends object
        ? { -readonly [Key in keyof Value]: Writable<Value[Key]> }
        : Value;
