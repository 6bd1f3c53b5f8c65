// The messages that the members of a machine or a cluster exchange to act as one server.

import type { PauseMode } from "../pause.ts";

/** A client's command. The client's own member has checked its permissions. */
export interface CommandMessage {
  readonly kind: "command";
  readonly request: Uint8Array;
  readonly database: number;
  readonly protocol: 2 | 3;
}

export interface InvalidationMessage {
  readonly kind: "invalidate";
  readonly clientId: number;
  /** The messages in each protocol. */
  readonly bytes: Readonly<Record<2 | 3, Uint8Array>>;
}

export type MemberMessage =
  | InvalidationMessage
  | { readonly kind: "findClient"; readonly clientId: number }
  | CommandMessage
  /** Waits for the writes that began before a pause. */
  | { readonly kind: "finishWrites" }
  /** Asks for the state that a starting member must adopt. */
  | { readonly kind: "state" }
  /** Asks the receiver to send its MONITOR lines to a member. */
  | { readonly kind: "monitor"; readonly member: number }
  /** MONITOR lines. They are undefined if the sender had to drop some. */
  | { readonly kind: "lines"; readonly lines: string | undefined };

export interface CommandResult {
  readonly reply: Uint8Array;
  /** For a command log: the number of entries ever added, and the times of the newest, in ms. */
  readonly log?: { readonly total: number; readonly times: readonly number[] } | undefined;
}

export interface MemberResults {
  command: CommandResult;
  state: { pauseMode: PauseMode | undefined; pauseMs: number; hasMonitors: boolean };
  /** False if a write is still running. */
  finishWrites: boolean;
  monitor: true;
  /** False if the receiver does not have the client. */
  findClient: boolean;
  /** False if the client has disconnected. */
  invalidate: boolean;
  /** False if the receiver needs no more lines. */
  lines: boolean;
}

export interface Question<Message extends MemberMessage = MemberMessage> {
  readonly message: Message;
  /** The receiver. By default, all other members. */
  readonly to?: number;
  /** By default, the sender waits until the receiver answers or exits. */
  readonly timeoutMs?: number;
  /** Leaves out a member that has not yet answered an earlier message that has timed out. */
  readonly skipsSlow?: boolean;
  /** Returns only the first answer that is true, if there is one, without waiting for the others. */
  readonly endsWhenFound?: boolean;
}

export interface Answers<Result = unknown> {
  readonly results: readonly { readonly member: number; readonly result: Result }[];
  /** The members that are down, or have not answered in time. */
  readonly missing: readonly number[];
}

export type AskMembers = <Message extends MemberMessage>(
  question: Question<Message>,
) => Promise<Answers<MemberResults[Message["kind"]]>>;
