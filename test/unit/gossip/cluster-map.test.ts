/** Tests the cluster-wide map: conflict resolution and rejected writes. */
import { describe, expect, it } from "vitest";
import { ClusterMap } from "../../../src/gossip/cluster-map.ts";
import { isNewer, MAX_U64, type MapEntry } from "../../../src/gossip/map-entry.ts";
import { decodeMapMessage, encodeEntries } from "../../../src/gossip/map-messages.ts";
import { Random } from "../../fuzz/random.ts";

function newMap(self = "a", maxEntries = 1000): ClusterMap {
  return new ClusterMap({ self, maxEntries: () => maxEntries });
}

function entry(given: Partial<MapEntry>): MapEntry {
  return { key: "k", value: 1n, version: 1n, writer: "w", isDeleted: false, ...given };
}

describe("local writes to the cluster map", () => {
  it("are readable, counted, and get increasing versions starting at 1", () => {
    const map = newMap();
    expect(map.get("k")).toBeUndefined();
    expect(map.set("k", 42)).toBe(1n);
    expect(map.set("other", MAX_U64)).toBe(2n);
    expect([map.get("k"), map.get("other"), map.size]).toEqual([42n, MAX_U64, 2]);
  });

  it("get a version above every version seen, including those of other keys", () => {
    const map = newMap();
    map.merge(entry({ version: 1000n, value: 7n }));
    map.merge(entry({ key: "other", version: 5000n }), 3);
    expect(map.set("k", 8)).toBe(5001n);
    expect(map.get("k")).toBe(8n);
  });

  it("with an explicit version replace only lower versions, and return whether they did", () => {
    const map = newMap();
    expect(map.setWithVersion("k", 1, 10)).toBe(true);
    expect(map.setWithVersion("k", 2, 9)).toBe(false);
    expect(map.get("k")).toBe(1n);
    expect(map.set("k", 3)).toBe(11n);
  });

  it("that reuse an explicit version do not replace the first value", () => {
    const map = newMap();
    expect(map.setWithVersion("k", 10, 1)).toBe(true);
    expect(map.setWithVersion("k", 99, 1)).toBe(false);
    expect(map.setWithVersion("k", 10, 1)).toBe(true);
    expect(map.get("k")).toBe(10n);
  });

  it("can delete a key, and a lower version does not restore it", () => {
    const map = newMap();
    map.set("k", 1);
    expect(map.delete("k")).toBe(true);
    expect(map.delete("none")).toBe(false);
    expect([map.get("k"), map.size, map.deletedKeys]).toEqual([undefined, 0, 2]);
    expect(map.merge(entry({ version: 1n }))).toBe("superseded");
    expect(map.get("k")).toBeUndefined();
    map.set("k", 2);
    expect([map.get("k"), map.deletedKeys]).toEqual([2n, 1]);
  });

  it.each([
    ["BAD_MAP_VALUE", (map: ClusterMap) => map.set("k", -1)],
    ["BAD_MAP_VALUE", (map: ClusterMap) => map.set("k", 1.5)],
    ["BAD_MAP_VALUE", (map: ClusterMap) => map.set("k", 2 ** 53)],
    ["BAD_MAP_VALUE", (map: ClusterMap) => map.set("k", MAX_U64 + 1n)],
    ["BAD_MAP_VERSION", (map: ClusterMap) => map.setWithVersion("k", 1, 0)],
    ["BAD_MAP_VERSION", (map: ClusterMap) => map.setWithVersion("k", 1, MAX_U64 + 1n)],
    ["BAD_MAP_KEY", (map: ClusterMap) => map.set("x".repeat(1025), 1)],
    ["BAD_MAP_KEY", (map: ClusterMap) => map.set("\ud800", 1)],
    ["BAD_MAP_KEY", (map: ClusterMap) => map.delete("é".repeat(513))],
  ])("are refused with %s, and change nothing", (code, write) => {
    const map = newMap();
    expect(() => write(map)).toThrow(expect.objectContaining({ code }));
    expect([map.digest, map.clock]).toEqual([0n, 0n]);
  });

  it("of new keys are refused when the map is full, but existing keys can be updated", () => {
    const map = newMap("a", 2);
    map.set("k", 1);
    map.delete("gone");
    expect(() => map.set("third", 1)).toThrow(expect.objectContaining({ code: "MAP_FULL" }));
    expect(map.merge(entry({ key: "third" }))).toBe("full");
    map.set("k", 2);
    map.set("gone", 3);
    expect(map.size).toBe(2);
  });

  it("fail with MAP_VERSIONS_ENDED after the maximum version", () => {
    const map = newMap();
    map.merge(entry({ version: MAX_U64 }));
    expect(() => map.set("k", 1)).toThrow(expect.objectContaining({ code: "MAP_VERSIONS_ENDED" }));
  });
});

describe("entries from other members", () => {
  it("with equal versions are ordered by writer, with the same result on both sides", () => {
    const [a, b] = [newMap("a"), newMap("b")];
    a.set("k", 2);
    b.set("k", 1);
    expect(a.newest("k")!.version).toBe(b.newest("k")!.version);
    const [ofA, ofB] = [a.newest("k")!, b.newest("k")!];
    expect([a.merge(ofB), b.merge(ofA)]).toEqual(["merged", "superseded"]);
    expect([a.get("k"), b.get("k")]).toEqual([1n, 1n]);
    expect(a.merge(ofB)).toBe("equal");
  });

  it("converge regardless of arrival order", () => {
    const random = new Random(7);
    const all = Array.from({ length: 60 }, () =>
      entry({
        key: `k${random.below(3)}`,
        value: BigInt(random.below(3)),
        version: BigInt(1 + random.below(3)),
        writer: `w${random.below(2)}`,
        isDeleted: random.below(4) === 0,
      }),
    );
    const maps = Array.from({ length: 20 }, () => {
      const map = newMap();
      const rest = [...all];
      while (rest.length > 0) map.merge(rest.splice(random.below(rest.length), 1)[0]!);
      return map;
    });
    for (const map of maps) {
      expect([...map.entries()].sort(byKey)).toEqual([...maps[0]!.entries()].sort(byKey));
      expect(map.digest).toBe(maps[0]!.digest);
    }
    for (const one of all)
      for (const two of all) expect(isNewer(one, two) && isNewer(two, one)).toBe(false);
  });

  it("are reported to listeners with their source link if they are the newest", () => {
    const map = newMap();
    const heard: unknown[] = [];
    const stop = map.onChange(({ key, value }, from) => heard.push([key, value, from]));
    map.set("k", 5);
    map.merge(entry({ version: 9n, value: 6n }), 3);
    map.merge(entry({ version: 8n, value: 7n }), 3);
    stop();
    map.set("k", 8);
    expect(heard).toEqual([
      ["k", 5n, undefined],
      ["k", 6n, 3],
    ]);
  });
});

describe("map messages between members", () => {
  it("round-trip their entries, and are rejected if cut inside an entry", () => {
    const entries = [
      entry({ key: "\ufeffä", writer: "dc/rack/1", value: MAX_U64, version: MAX_U64 }),
      entry({ key: "", value: 0n, isDeleted: true }),
    ];
    const { body } = encodeEntries(entries, 1 << 16);
    expect(decodeMapMessage(body)).toEqual({ kind: "entries", entries });
    const whole = [1, 1 + 20 + "dc/rack/1".length + 5, body.length];
    for (let length = 0; length < body.length; length++) {
      if (whole.includes(length)) continue;
      expect(() => decodeMapMessage(body.subarray(0, length))).toThrow(
        expect.objectContaining({ code: "BAD_REQUEST" }),
      );
    }
  });

  it("hold as many entries as fit, and at least one", () => {
    const entries = Array.from({ length: 10 }, (_, i) => entry({ key: `key${i}` }));
    expect(encodeEntries(entries, 1).taken).toHaveLength(1);
    expect(encodeEntries(entries, 100).taken).toHaveLength(3);
    expect(encodeEntries(entries, 100).body.length).toBeLessThanOrEqual(100);
  });

  it("with the version 0 are refused", () => {
    const { body } = encodeEntries([entry({ version: 0n })], 100);
    expect(() => decodeMapMessage(body)).toThrow(/the version 0/);
  });
});

function byKey(one: MapEntry, other: MapEntry): number {
  return one.key < other.key ? -1 : 1;
}
