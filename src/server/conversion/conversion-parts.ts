/** The dependencies for making a database strict. */
import type { RingletNode } from "../../node-lifecycle/node.ts";
import type { StrictKeyspace } from "../../strict/keyspace.ts";
import type { Dispatcher } from "../dispatcher.ts";

export interface ConversionParts {
  /** A ring member that stores its own data. */
  readonly node: RingletNode;
  readonly dispatcher: Dispatcher;
  /** Creates the keyspace of the strict databases, whose group has not started yet. */
  openStrict(): Promise<StrictKeyspace>;
}
