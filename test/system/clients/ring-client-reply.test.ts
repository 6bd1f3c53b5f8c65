// CLIENT REPLY in a ring, whose replies may wait for a quorum.
import { afterAll, beforeAll, it, onTestFinished } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { RawClient } from "../differential/raw-client.ts";
import { startNodes } from "../strict/targets.ts";
import { expectSilentPipelines } from "./client-reply.ts";

let members: Node[];
beforeAll(async () => {
  members = await startNodes(3, { hashTag: "{}" });
});
afterAll(() => Promise.all(members.map((node) => node.close())));

// At DC_SAFE_QUORUM, reads and writes that alternate take a round trip each, also with replies.
it.each([
  ["DC_QUORUM", 50],
  ["DC_SAFE_QUORUM", 3],
])("discards the right replies at %s", async (level, count) => {
  for (const [at, { address }] of members.entries()) {
    const client = await RawClient.connect({ ...address, noDelay: true });
    onTestFinished(() => client.close());
    await client.send([["RINGLET", "CONSISTENCY", level]]);
    await expectSilentPipelines(client, [`{a}${level}${at}`, `{b}${level}${at}`], count);
  }
});
