/**
 * The error replies of forwarded commands. As in strict databases, a reply starts with CLUSTERDOWN
 * only if the command had no effect.
 */
import { latin1 } from "../../base/latin1.ts";
import { UNKNOWN } from "../../base/outcome-texts.ts";
import { errorReply } from "../../engine/encoded-replies.ts";
import { CommandError } from "../../store/command.ts";

export const shardUnavailable = (shard: number): Uint8Array =>
  errorReply(`CLUSTERDOWN no member of shard ${shard} is available; the command was not run`);

/** The reply to a write whose member did not answer. */
export const outcomeLost = (member: string): Uint8Array =>
  errorReply(`UNKNOWN the link to ${member} closed after the command was sent there${UNKNOWN}`);

/** The reply to a read that cannot be repeated, because a later write may have run. */
export const replyLost = (member: string): Uint8Array =>
  errorReply(`CLUSTERDOWN the link to ${member} closed before it replied; nothing was changed`);

/** The reply to a write that has failed in one shard and run in another. */
export const partlyRun = (failure: Uint8Array): Uint8Array =>
  errorReply(`UNKNOWN the command has run only in part (${errorReplyText(failure)})${UNKNOWN}`);

export const notInTransaction = (name: string): CommandError =>
  new CommandError(
    `ERR ${name.replace("|", " ").toUpperCase()} concerns all shards, so it cannot be part of a transaction; nothing was run. Send it without MULTI`,
  );

/** Returns the text of an error reply. */
export const errorReplyText = (error: Uint8Array): string =>
  new TextDecoder().decode(error.subarray(1, -2));

/** Returns true for an error reply that begins with `code`. */
export const hasCode = (reply: Uint8Array, code: string): boolean =>
  reply.length > code.length && latin1(reply, 0, code.length + 1) === `-${code}`;
