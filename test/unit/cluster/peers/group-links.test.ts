// Tests Raft group packets over the links of a fake ring.
import { expect, it } from "vitest";
import { FieldReader, type FieldWriter } from "../../../../src/base/fields.ts";
import type { Runtime } from "../../../../src/base/runtime.ts";
import { RingGroupLinks } from "../../../../src/cluster/peers/group-links.ts";
import type { RingLinks } from "../../../../src/cluster/peers/ring-links.ts";
import { placeName } from "../../../../src/cluster/placement/member.ts";
import { buildTopology } from "../../../../src/cluster/placement/topology.ts";
import { REQUEST_KIND } from "../../../../src/cluster/ring-api.ts";
import type { LinkCrypto } from "../../../../src/link/crypto.ts";
import { frameHead } from "../../../../src/link/frame.ts";
import { decodeRequest, encodeRequest } from "../../../../src/link/host-frame.ts";

/** `whileSent`: happens while the first frame leaves. */
function linksOf(whileSent = () => {}) {
  const topology = buildTopology({
    tokens: "1",
    rack: "r1",
    listen: { host: "127.0.0.1", port: 1 },
    seeds: ["127.0.0.1:2:r2:localdc:1"],
  });
  /** The packets of each frame, as "group bytes". */
  const frames: string[][] = [];
  let isFirst = true;
  const tell: RingLinks["tell"] = (_, frame) => {
    if (isFirst) whileSent();
    isFirst = false;
    const { body } = decodeRequest(frame);
    expect(frame).toEqual(encodeRequest({ id: 0, timeoutMs: 0, kind: REQUEST_KIND.group, body }));
    expect(frameHead(frame).length).toBe(frame.length);
    const packets: string[] = [];
    for (const reader = new FieldReader(body); !reader.isAtEnd;) {
      packets.push(`${reader.text()} ${reader.bytes()}`);
    }
    frames.push(packets);
  };
  const ring = { topology, tell, onRequest: () => {}, onMembers: () => {} } as unknown as RingLinks;
  const other = placeName(topology.members.find((member) => member !== topology.self)!);
  return { links: new RingGroupLinks(ring, {} as LinkCrypto, {} as Runtime), other, frames };
}

const twice = (writer: FieldWriter, byte: number) => void writer.u8(byte).u8(byte);

it("sends the Raft packets for a member in one frame, in order", () => {
  const { links, other, frames } = linksOf();
  links.write(other, "a", 1, twice);
  links.send(other, "b", Uint8Array.of(2));
  links.write("nobody", "a", 9, twice);
  links.write(other, "a", 3, twice);
  links.flush();
  links.flush();
  links.write(other, "b", 4, twice);
  links.flush();
  expect(frames).toEqual([["a 1,1", "b 2", "a 3,3"], ["b 4,4"]]);
});

it("a packet that fails to encode does not corrupt the packets of other groups", () => {
  const { links, other, frames } = linksOf();
  links.write(other, "a", 1, twice);
  expect(() => links.write(other, "b", -1, (writer, n) => writer.u8(2).integer(n))).toThrow();
  links.write(other, "a", 3, twice);
  links.flush();
  expect(frames).toEqual([["a 1,1", "a 3,3"]]);
});

it("a packet that is written during a flush is not lost", () => {
  const { links, other, frames } = linksOf(() => links.write(other, "b", 2, twice));
  links.write(other, "a", 1, twice);
  links.flush();
  expect(frames).toEqual([["a 1,1"], ["b 2,2"]]);
});
