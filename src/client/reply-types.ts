/** Infers the type of a command's reply. This file has only types, so it adds nothing to a bundle. */
import type { RingletError } from "../base/errors.ts";
import type { CommandName, CommandReplies } from "../base/generated/replies.ts";
import type { CommandArgument } from "./pipelined-client.ts";
import type { Reply } from "./plain-reply.ts";
import type { AnyFormat, PlainReply, TextReply } from "./reply-format.ts";

/** A command: its name, followed by its arguments. */
export type Words = readonly CommandArgument[];

/** The command `C`. No value has the second type, which only makes editors complete the name. */
export type Completed<C = Words> = C | readonly [CommandName, never];

/** The commands `C` of a transaction, whose names editors complete. */
export type CompletedAll<C = readonly Words[]> =
  C | readonly [Completed<never>, ...Completed<never>[]];

/** The commands `C` of a transaction, or a function that returns them. */
export type CommandsOrBuilder<C = readonly Words[]> =
  CompletedAll<C> | (() => CompletedAll<C> | Promise<CompletedAll<C>>);

/** The value of a string key with the option `as: F`. */
export type StoredValue<F> = F extends "bytes" ? Uint8Array : F extends "json" ? unknown : string;

/**
 * The reply to the command `C` with the option `as: F`, such as `string | null` for
 * `ReplyTo<["GET", string], "text">`. If an argument may or may not be an option that changes the
 * reply, the result has both types. For a command without a declared reply, it is Reply, TextReply
 * or PlainReply.
 *
 * An integer has the type number, although one beyond 2^53 arrives as a bigint, or with "plain" as a
 * string.
 */
export type ReplyTo<
  C extends readonly CommandArgument[],
  F extends AnyFormat = "bytes",
> = F extends "bytes"
  ? ReplyOf<C, Uint8Array, Reply>
  : F extends "text"
    ? ReplyOf<C, string, TextReply>
    : F extends "plain"
      ? WithObjects<ReplyOf<C, string, undefined>>
      : unknown;

/** Replaces the maps in a reply with objects. Undefined stands for an undeclared reply. */
type WithObjects<T> = T extends undefined
  ? PlainReply
  : T extends Map<string, infer Value>
    ? Record<string, WithObjects<Value>>
    : T extends unknown[]
      ? { [At in keyof T]: WithObjects<T[At]> }
      : T;

/** The replies to the commands `C` of a transaction with the options `as: F` and `errors: Mode`. */
export type RepliesTo<C extends readonly Words[], F extends AnyFormat, Mode> = {
  -readonly [At in keyof C]: ReplyTo<C[At], F> | (Mode extends "return" ? RingletError : never);
};

/**
 * The result of execute() and read(). TypeScript infers `Expected` from the place of the call, and
 * otherwise it is never. It makes a type assertion on the call compile as it does for Reply. It
 * does not make a wrong assignment compile, because the result still includes the real type.
 */
export type InferredReply<C extends readonly CommandArgument[], F extends AnyFormat, Expected> =
  ReplyTo<C, F> | Expected;

type ReplyOf<C, Bulk, Other> = C extends readonly [infer Name, ...unknown[]]
  ? Name extends string
    ? Lowercase<Name> extends keyof CommandReplies<Bulk>
      ? Apply<CommandReplies<Bulk>[Lowercase<Name>], C>
      : Other
    : Other
  : Other;

type Apply<Rule, C> = Rule extends {
  plain: infer Plain;
  cases: infer Cases;
  before: infer Before extends unknown[];
  after: infer After extends unknown[];
}
  ? Choose<Cases, Plain, DropLast<DropFirst<C, Before>, After>>
  : Rule extends { plain: infer Plain }
    ? Plain
    : never;

/** Drops one argument for each element of `Count`. Stops at a spread, whose length is unknown. */
type DropFirst<C, Count> = Count extends [unknown, ...infer Less]
  ? C extends readonly [unknown, ...infer Rest]
    ? DropFirst<Rest, Less>
    : C extends readonly []
      ? C
      : unknown[]
  : C;

type DropLast<C, Count> = Count extends [unknown, ...infer Less]
  ? C extends readonly [...infer Rest, unknown]
    ? DropLast<Rest, Less>
    : C
  : C;

/** Selects the first case that holds, and also every earlier case that may hold. */
type Choose<Cases, Plain, Options> = Cases extends [[infer Word, infer Type], ...infer Rest]
  ? Has<Options, Word> extends infer Holds
    ? Holds extends true
      ? Type
      : Choose<Rest, Plain, Options>
    : never
  : Plain;

/** True if an option is `Word`, false if none is, and boolean if the types leave that open. */
type Has<Options, Word, Found = false> = Options extends readonly [infer First, ...infer Rest]
  ? Is<First, Word> extends true
    ? true
    : Has<Rest, Word, Found | Is<First, Word>>
  : Options extends readonly []
    ? Found
    : Options extends readonly (infer Each)[]
      ? Found | Is<Each, Word>
      : boolean;

/** A `Word` of unknown matches every argument. */
type Is<Argument, Word> = unknown extends Word
  ? true
  : Argument extends number | bigint | boolean
    ? false
    : Argument extends string
      ? IsLiteral<Argument> extends true
        ? Lowercase<Argument> extends Word
          ? true
          : false
        : boolean
      : boolean;

/** A record with a pattern or a branded string as its key has no required property. */
type IsLiteral<Text extends string> = Record<never, never> extends Record<Text, 1> ? false : true;
