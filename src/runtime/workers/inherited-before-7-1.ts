/**
 * The module "#inherited" for compilers before TypeScript 7.1, as package.json selects it. They can
 * inspect a class while they resolve its members, and applications rely on the more exact type.
 */
import type { Any } from "./inherited.ts";

/** Like InMethods, but has the type T elsewhere too, unless the subclass declares the field itself. */
export type InheritedField<This, Name extends string, T> = ({ inherited: T } & Record<
  string,
  Any
>)[[This, Name] extends [Without<Name>, string] ? "inherited" : Any];

/** An object without a field of this name. Private and optional fields count too. */
type Without<Name extends string> = { [name in Name]?: never } & object;
