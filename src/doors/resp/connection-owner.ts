/** The door of a client's connection. */
import type { RespWriter } from "../../codec/resp-writer.ts";
import type { RequestDriver } from "../../engine/client.ts";
import type { Outcome } from "../../engine/kernel-driver.ts";
import type { ClientState } from "../../server/client-state.ts";
import type { Arguments } from "../../store/arguments.ts";
import type { ConnectionDoor } from "../client-connection.ts";
import type { Pace } from "../pace.ts";
import type { InputOwner } from "./pending-input.ts";
import type { ReplyGate } from "./reply-gate.ts";

/** What a connection needs of the door that it came in by. */
export interface ConnectionOwner<Connection> extends ConnectionDoor<Connection>, InputOwner {
  readonly driver: RequestDriver;
  /** Longest command in bytes. */
  readonly maxRequestBytes: number;
  /** Runs a command that the kernel hands over. */
  readonly dispatcher: {
    execute(session: ClientState, args: Arguments, reply: RespWriter): Outcome;
    mayReplyMuch(args: Arguments): boolean;
  };
  /** Where replies wait for other nodes, in a ring. */
  readonly gate: ReplyGate | undefined;
  /** How fast clients may send. */
  readonly pace: Pace;
  /** Commands of all clients that have been run or refused. */
  readonly commandCount: number;
  /** A client is not read from: keepPace() is to be called until it is. */
  noteSlowed(connection: Connection): void;
  /** How many bytes of the command in progress the kernel has read, when it is a long one; else 0. */
  readBytes(kernelConnection: number): number;
  /** The client takes no answer any more: whether it waited for one that may never come, and does so no longer. */
  giveUpWait(connection: Connection): boolean;
  /** Has `write` write a reply that came late, and sends it. */
  writeLate(connection: Connection, write: (reply: RespWriter) => void): void;
}
