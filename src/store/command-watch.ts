/** The hook through which keyspace notifications observe the commands on keys. */
import type { Arguments } from "./arguments.ts";
import type { LongWork } from "./slices/steps.ts";

/** A command that is about to run on a database of `store`. */
export interface WatchedCommand<Store> {
  readonly store: Store;
  /** The parts of the command's row that an observer needs. */
  readonly command: {
    readonly name: string;
    readonly flags: readonly string[];
    readonly keys: { readonly first: number; readonly last: number; readonly step: number };
    readonly keyFlags?: readonly (readonly string[])[];
    findKeys?(args: readonly string[]): number[];
  };
  readonly args: Arguments;
  readonly database: number;
  /** Receives the rest of a long command, which the observer replaces with observed work. */
  readonly rest?: { work: LongWork | undefined };
}

export interface CommandWatch<Store> {
  /** False if around() ignores read-only commands. */
  readonly reportsMisses: boolean;
  /** If set, receives each notification as a function that sends it, with the length of its key. */
  defer?: ((send: () => void, bytes: number) => void) | undefined;
  /** Runs a command by calling `run`, and observes its effects. */
  around<T>(watched: WatchedCommand<Store>, run: () => T): T;
  /** Reports a deleted key that is not among the arguments of its command. */
  deleted(database: number, key: Uint8Array): void;
}
