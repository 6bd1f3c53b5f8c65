// Connections to chosen members, which stand for the connections that a load balancer spreads.
import { expect, onTestFinished } from "vitest";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { RawClient } from "../differential/raw-client.ts";
import type { ClusterMember } from "../helpers/cluster-harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";

export type Three = readonly [ClusterMember, ClusterMember, ClusterMember];

export const STRICT = ["--strict", "all"];
export const ONE_SERVER = ["--one-server", "yes"];
export const errorWith = (text: string) => ({ error: expect.stringContaining(text) });
export const onAll = <T>(members: Three, read: (member: ClusterMember) => Promise<T>) =>
  Promise.all(members.map(read));

export async function open({ port }: { readonly port: number }, name?: string) {
  const raw = await RawClient.connect({ host: "127.0.0.1", port });
  onTestFinished(() => raw.close());
  const ask = async (command: string) => decodeReply((await raw.send([command.split(" ")]))[0]!);
  if (name !== undefined) await ask(`CLIENT SETNAME ${name}`);
  return Object.assign(ask, {
    raw,
    id: (await ask("CLIENT ID")) as number,
    next: async () => decodeReply((await raw.receive(1))[0]!),
    isOpen: () =>
      ask("PING").then(
        () => true,
        () => false,
      ),
  });
}

/** Sends one command on a new connection. */
export const ask = async (member: ClusterMember, command: string) =>
  decodeReply((await member.send(command.split(" ")))[0]!);

export const infoField = async (member: ClusterMember, name: string) =>
  new RegExp(`^${name}:(.*)`, "m").exec(String(await ask(member, "INFO")))?.[1];

export const settingOf = async (member: ClusterMember, name: string) =>
  ((await ask(member, `CONFIG GET ${name}`)) as string[])[1];

export const countNamed = (list: unknown, name: string) =>
  String(list).split(` name=${name} `).length - 1;

export const addressOf = ({ peerPort }: ClusterMember) => `127.0.0.1:${peerPort}`;

/** Returns the output of `ringlet status` on one line. */
export const statusOf = async ({ statsUrl }: ClusterMember) =>
  (await runInProcess(["status", "--stats", statsUrl])).stdout.replace(/\s+/g, " ");
