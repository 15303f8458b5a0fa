/** Compiles if `Now` has everything that programs read from `Released`. */
export type Gives<Released, Now extends Released> = [Released, Now];
/** Compiles if `Now` accepts everything that programs pass as `Released`. */
export type Takes<Released extends Now, Now> = [Released, Now];
/** Adds the names of the fields, to detect the removal of an optional field. */
export type Given<Value> = [Value, Value extends unknown ? keyof Value : never];
/** Static and instance members, for classes that programs do not construct with `new`. */
export type Members<Class> = { readonly [Name in keyof Class]: Class[Name] };
