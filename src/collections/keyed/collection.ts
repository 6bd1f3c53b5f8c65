/** The base class of the collections that use the keyed state machine: Cell, Once, Map and Set. */
import type { WaitOptions } from "../../group/state/hosted.ts";
import { type Changed, Collection } from "../collection.ts";
import { collectionError } from "../collection-error.ts";
import { andThen, type MaybePromise } from "../value-format.ts";
import {
  decodeKeyedAnswer,
  encodeKeyedCommand,
  type KeyedAnswer,
  type KeyedCommand,
} from "./command.ts";
import type { KeyedMachine } from "./machine.ts";

type CommandType = KeyedCommand["type"];

type AnswerTo<T extends CommandType> = KeyedAnswer & {
  readonly type: T extends "swap"
    ? "swapped" | "unexpected"
    : T extends "replace"
      ? "replaced"
      : "count";
};

export abstract class KeyedCollection<V> extends Collection<KeyedMachine, V> {
  /** Proposes a command and decodes its result. `given` becomes the `value` of any error. */
  protected async run<T extends CommandType>(
    type: T,
    given: unknown,
    options: WaitOptions,
    prepare: () => MaybePromise<KeyedCommand & { readonly type: T }>,
  ): Promise<Changed & { readonly answer: AnswerTo<T> }> {
    const done = await this.propose(given, options, () => andThen(prepare(), encodeKeyedCommand));
    const answer = decodeKeyedAnswer(type, done.answer);
    if (answer.type === "not-understood")
      throw collectionError("COLLECTION_UNSUPPORTED", { value: given });
    return { version: done.version, answer: answer as AnswerTo<T> };
  }
}
