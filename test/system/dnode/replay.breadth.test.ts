// Replays every recorded Dynomite connection against a live node, and expects the recorded answers.
import { constants, createPublicKey, generateKeyPairSync, publicEncrypt } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import { type ClusterMember, places, startCluster } from "../helpers/cluster-harness.ts";
import { type Decrypt, DnodeClient, request } from "./dnode-client.ts";
import { SessionKey } from "./session-key.ts";

const folder = new URL("../../fixtures/dnode/", import.meta.url);
const bytesOf = (file: string) => readFileSync(new URL(file, folder), "latin1");
/** Rows of a table, without its head. */
const rowsOf = (name: string) =>
  bytesOf(name)
    .trimEnd()
    .split("\n")
    .slice(1)
    .map((line) => line.split("\t"));
/** File, offset, id, type and more of each frame. */
const rows = rowsOf("frames.tsv");
/** The files of who dialled. */
const files = [...new Set(rows.flatMap(([file = "", , , type]) => (type === "5" ? [] : [file])))];
const sessionKeys = new Map(rowsOf("session-keys.tsv").map(([file = "", key = ""]) => [file, key]));
const RESPONSE = "5";
const GOSSIP = "7";
const answered = new Set(
  rows.flatMap(([file = "", , , type]) => (type === RESPONSE ? [file] : [])),
);
const back = (file: string) => file.replace(/([^-]+)-to-([^.]+)\.bin$/, "$2-to-$1.bin");

/** Frames of a recording, each without its magic. */
const framesOf = (file: string) => bytesOf(file).split("   $2014$ ").slice(1);
const idOf = (frame: string) => frame.split(" ")[0]!;
const bodyOf = (frame: string) => frame.slice(frame.indexOf("\r\n") + 2);

/** Not played, and why. */
const LEFT_OUT: Readonly<Record<string, string>> = {
  "memcache-none/2-n1-to-n3.bin":
    "payloads are memcached text: a node before memcached serves no peers of version 1",
  "fwd-all-encrypted/8-n1-to-n4.bin":
    "a Dynomite node sent the tail of a value in place of the command: the connection is closed (below)",
};
/**
 * The data that the recording's scenario, or another connection, had written to the node's backend.
 */
const PUT_THERE: Readonly<Record<string, readonly (readonly [string, string])[]>> = {
  "rack3-dc-quorum/6-n1-to-n2.bin": [
    ["div", "val-1"],
    ["div2", "B"],
    ["div3", "ABC"],
    ["only2", "B"],
  ],
  "rack3-dc-quorum/4-n1-to-n3.bin": [
    ["div", "val-2"],
    ["div2", "B"],
    ["div3", "Abc"],
  ],
  "relay-req-forward/11-n1-to-n4.bin": [["k2", "relayed-value"]],
  "relay-req-forward/12-n1-to-n2.bin": [["k2", "relayed-value"]],
};
/** The answer while the scenario had stopped the server. */
const STOPPED = "-ERR Storage: Datastore refused connection\r\n";
/**
 * Commands of types that the embedded store does not have, and scripts, which are refused with the
 * reason.
 */
const MISSING =
  /^\*\d+\r\n\$\d+\r\n([lrszLRSZ](?:push|pop|range|add|card|members|rem|score|ismember|len|inter|union|diff|index|trim|set)|sort|eval)/i;

/** Flags of a node whose file has these lines; all else comes from its other flags. */
function confFlags(...lines: string[]): string[] {
  const path = join(testDirectory(), "node.yml");
  const text = ["dyn_o_mite:", "listen: 127.0.0.1:8102", "data_store: embedded", ...lines];
  writeFileSync(path, `${text.join("\n  ")}\n`);
  return ["--conf-file", path];
}

async function start(...lines: string[]): Promise<ClusterMember> {
  const cluster = await startCluster({ places: places(1), flags: confFlags(...lines) });
  await cluster.ready();
  return cluster.members[0]!;
}

/**
 * Commands with the answers that were recorded, and those of a live node, where they can be
 * compared.
 */
async function play(
  node: ClusterMember,
  file: string,
  peer: DnodeClient,
  decrypt: Decrypt = (text) => text,
) {
  const commands = framesOf(file);
  const recorded = answered.has(back(file)) ? framesOf(back(file)) : [];
  const got = await peer.frames(recorded.length);
  const isComparable = (_: unknown, i: number) =>
    !MISSING.test(decrypt(bodyOf(commands[i]!))) && decrypt(bodyOf(recorded[i]!)) !== STOPPED;
  const isClosed = node.log.includes("Closed a connection from a version 1 peer");
  return {
    count: recorded.length,
    wanted: recorded
      .map((frame) => `${idOf(frame)} ${decrypt(bodyOf(frame))}`)
      .filter(isComparable),
    answers: got.map(({ id, payload }) => `${id} ${payload}`).filter(isComparable),
    isClosed,
  };
}

describe("the recorded connections of Dynomite nodes", () => {
  it("receive the recorded replies", async () => {
    const node = await start();
    const plain = files.filter(
      (file) => !(file in LEFT_OUT) && !sessionKeys.has(file) && !file.startsWith("gossip"),
    );
    expect(plain.length).toBe(30);
    let [count, compared] = [0, 0];
    for (const file of plain) {
      await node.send(["FLUSHALL"]);
      for (const [key, value] of PUT_THERE[file] ?? []) await node.send(["SET", key, value]);
      const peer = await DnodeClient.connect(node.peerPort);
      peer.write(bytesOf(file));
      const played = await play(node, file, peer);
      expect([file, played.answers, played.isClosed]).toEqual([file, played.wanted, false]);
      count += played.count;
      compared += played.wanted.length;
      peer.destroy();
    }
    expect(compared).toBeGreaterThan(count * 0.6);
  });

  it("receive the recorded replies if encrypted, with the session key wrapped by a new RSA key", async () => {
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 1024 });
    const pem = privateKey.export({ type: "pkcs1", format: "pem" }) as string;
    const path = join(testDirectory(), "key.pem");
    writeFileSync(path, pem);
    const node = await start("secure_server_option: datacenter", `pem_key_file: ${path}`);
    const encrypted = files.filter((file) => sessionKeys.has(file));
    expect(encrypted.length).toBe(5);
    for (const file of encrypted) {
      await node.send(["FLUSHALL"]);
      const key = Buffer.from(sessionKeys.get(file)!, "hex");
      const session = new SessionKey(pem, undefined, key);
      const padding = constants.RSA_PKCS1_OAEP_PADDING;
      const wrapped = publicEncrypt(
        { key: createPublicKey(pem), padding, oaepHash: "sha1" },
        key,
      ).toString("latin1");
      const bytes = bytesOf(file);
      const [head = ""] = /^.*? \*128 /s.exec(bytes) ?? [];
      const rewrapped = head + wrapped + bytes.slice(head.length + 128);
      const peer = await DnodeClient.connect(node.peerPort, session.open);
      peer.write(rewrapped);
      if (file in LEFT_OUT) {
        expect(await peer.closed()).toBe("");
        continue;
      }
      const played = await play(node, file, peer, session.open);
      expect([file, played.answers]).toEqual([file, played.wanted]);
      expect(played.wanted.length).toBeGreaterThan(0);
      peer.destroy();
    }
  });

  it("are accepted if they contain gossip, and the node keeps serving", async () => {
    const node = await start("enable_gossip: true");
    const gossiping = files.filter((file) => file.startsWith("gossip"));
    expect(gossiping.length).toBe(6);
    for (const file of gossiping) {
      const peer = await DnodeClient.connect(node.peerPort);
      peer.write(bytesOf(file));
      peer.write(request(1_000_000, ["PING"]));
      const requests = rows.filter(
        ([name, , , type]) => name === file && (type === "3" || type === "4"),
      );
      const frames = await peer.frames(requests.length + 1);
      expect(frames.at(-1)).toMatchObject({ id: 1_000_000, payload: "+PONG\r\n" });
      peer.destroy();
    }
    const frames = rows.filter(
      ([file = "", , , type]) => file.startsWith("gossip") && type === GOSSIP,
    );
    const page = await node.page("/metrics");
    expect(page).toContain(`ringlet_version1_gossip_total ${frames.length}\n`);
    // It tells of no member of this ring.
    expect(await node.page("/cluster_describe")).not.toContain("127.0.0.2");
  });

  it("are all replayed, except for the listed exclusions", () => {
    expect(files.length).toBe(30 + 5 + 6 + 1);
    for (const file of Object.keys(LEFT_OUT)) expect(files).toContain(file);
  });
});
