/** The types of the members that a subclass of an object inherits, and may declare again. */

/**
 * The type of `ctx` and `env`, imported as "#inherited". It must not inspect the members of `This`:
 * they include this field, and TypeScript 7.1 reports that cycle for every subclass.
 */
export type InheritedField<This, _Name extends string, T> = InMethods<This, T>;

/**
 * Has the type T in the methods of a subclass, where `this` is generic and the compiler ignores the
 * `any` branch. Elsewhere it is `any`, so that a subclass can declare its own field of any type.
 */
export type InMethods<This, T> = ({ inside: T } & Record<string, Any>)[[This] extends [unknown]
  ? Any
  : "inside"];

// biome-ignore lint/suspicious/noExplicitAny: Only `any` accepts every declaration and every use.
export type Any = any;
