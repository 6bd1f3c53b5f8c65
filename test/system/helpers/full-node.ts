// Shared helpers for the tests of nodes at their memory limit.
import { replyText, type Send } from "../../fill.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { RawClient } from "../differential/raw-client.ts";
import { until } from "./until.ts";

export const FULL_FLAGS = [
  "--memory-ceiling",
  "32mb",
  "--fsync",
  "always",
  "--disk-reserve",
  "64kb",
];

/** Connects, and waits until the node answers reads: a strict node first replays its log. */
export async function senderTo({ port }: { readonly port: number }): Promise<Send> {
  const client = await RawClient.connect({ host: "127.0.0.1", port, noDelay: true });
  const send: Send = async (commands) =>
    (await client.send(commands)).map((reply) => replyText(decodeReply(reply)));
  await until(async () => (await send([["EXISTS", "nothing"]]))[0] === "0");
  return send;
}
