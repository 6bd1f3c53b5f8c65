/** A client that does not know Redis Cluster, for the tests of strict shards. */
import { expect, onTestFinished } from "vitest";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import type { Argument } from "../../unit/store/harness.ts";
import { RawClient } from "../differential/raw-client.ts";
import type { ClusterMember } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";

type Command = string | readonly Argument[];

/** A connection on which a command can be given as words with spaces between them. */
export async function connect({ port }: { readonly port: number }) {
  const raw = await RawClient.connect({ host: "127.0.0.1", port, noDelay: true });
  onTestFinished(() => raw.close());
  const wordsOf = (commands: Command[]) =>
    commands.map((command) => (typeof command === "string" ? command.split(" ") : command));
  const send = (...commands: Command[]) => raw.send(wordsOf(commands));
  return {
    raw,
    send,
    begin: (...commands: Command[]) => raw.begin(wordsOf(commands)),
    ask: async (command: Command) => decodeReply((await send(command))[0]!) as never,
    next: async () => decodeReply((await raw.receive(1))[0]!) as unknown,
  };
}

/** Matches an error reply that starts with a pattern. */
export const error = (start: string) => expect.stringMatching(new RegExp(`^-${start}`));

/** Waits until a member has this many blocked clients. */
export const isBlocked = (member: ClusterMember, count: number) =>
  until(async () =>
    (await member.send(["INFO", "clients"]))[0]!.includes(`blocked_clients:${count}`),
  );
