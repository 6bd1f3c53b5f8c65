// Tests the cluster-wide map over the links of a fake ring: what is sent to each member, and when
// it is resent.
import { describe, expect, it } from "vitest";
import { RingletError } from "../../../../src/base/errors.ts";
import { Settings } from "../../../../src/base/settings/settings.ts";
import { MapLinks, type MapLinksParts } from "../../../../src/cluster/peers/map-links.ts";
import type { MemberEvent } from "../../../../src/cluster/peers/peers.ts";
import { buildTopology } from "../../../../src/cluster/placement/topology.ts";
import { ClusterMap } from "../../../../src/gossip/cluster-map.ts";
import { decodeMapMessage, HELD } from "../../../../src/gossip/map-messages.ts";
import { settle, TestRuntime } from "../../server/node-under-test.ts";

class Links {
  readonly runtime = new TestRuntime();
  readonly map = new ClusterMap({ self: "here", maxEntries: () => 100 });
  readonly links: MapLinks;
  /** The keys of each request that was sent, or "digest". */
  readonly sent: string[] = [];
  /** Code of the error that each request ends with; undefined: it is answered. */
  failsWith: string | undefined;
  isDynomite = false;
  readonly topology = buildTopology({
    tokens: "1",
    rack: "r1",
    listen: { host: "127.0.0.1", port: 1 },
    seeds: ["127.0.0.1:2:r2:localdc:1"],
  });
  #tell: (event: MemberEvent) => void = () => {};

  constructor() {
    const ring: MapLinksParts["ring"] = {
      topology: this.topology,
      onMembers: (listener) => {
        this.#tell = listener;
        return () => {};
      },
      onRequest: () => {},
      request: (_member, _kind, body) => this.#answer(body),
      dnode: () => (this.isDynomite ? "up" : undefined),
    };
    const { runtime, map } = this;
    this.links = new MapLinks({ ring, runtime, map, settings: new Settings() });
  }

  async tell(kind: MemberEvent["kind"]): Promise<void> {
    this.#tell({ kind, member: this.topology.members[1]! });
    await this.pass(0);
  }

  async pass(milliseconds: number): Promise<void> {
    for (let rest = milliseconds; rest > 0; rest -= 100) {
      await this.runtime.advance(100);
      this.links.tick();
    }
    await this.runtime.advance(0);
    await settle();
  }

  get pending(): number {
    return this.links.pending()[0]!.entries;
  }

  #answer(body: Uint8Array): Promise<Uint8Array> {
    const message = decodeMapMessage(body);
    const isDigest = message.kind === "digest";
    this.sent.push(isDigest ? "digest" : message.entries.map(({ key }) => key).join());
    const { failsWith } = this;
    if (failsWith !== undefined) return Promise.reject(new RingletError(failsWith, "as told"));
    return Promise.resolve(
      isDigest ? body.slice(1) : new Uint8Array(message.entries.length).fill(HELD.yes),
    );
  }
}

describe("a peer in the cluster-wide map", () => {
  it("is sent all changes of an event loop turn together, and then counts as a holder", async () => {
    const links = new Links();
    await links.tell("up");
    links.map.set("a", 1);
    links.map.set("b", 1);
    expect(links.pending).toBe(2);
    await links.pass(0);
    expect([links.sent, links.pending]).toEqual([["a,b"], 0]);
    expect(links.links.holdersOf("a")).toEqual([links.topology.members[1]]);
  });

  it.each(["LINK_DOWN", "LINK_BUSY", "LINK_LOST", "DEADLINE", "INTERNAL"])(
    "is sent a change again a second after it failed with %s",
    async (code) => {
      const links = new Links();
      await links.tell("up");
      links.failsWith = code;
      links.map.set("a", 1);
      await links.pass(900);
      expect([links.sent, links.pending]).toEqual([["a"], 1]);
      links.failsWith = undefined;
      await links.pass(1000);
      expect([links.sent.slice(0, 2), links.pending]).toEqual([["a", "a"], 0]);
    },
  );

  it("that is a Dynomite node is sent nothing, and not waited for", async () => {
    const links = new Links();
    links.isDynomite = true;
    await links.tell("up");
    links.map.set("a", 1);
    await links.pass(5000);
    expect([links.sent, links.pending, links.links.holdersOf("a")]).toEqual([[], 0, []]);
    await links.tell("down");
    links.isDynomite = false;
    await links.tell("up");
    expect(links.sent).toEqual(["digest"]);
  });
});
