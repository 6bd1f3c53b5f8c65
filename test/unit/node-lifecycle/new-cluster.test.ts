// Tests how a node without a stored membership chooses between a strict cluster and a ring.
import { describe, expect, it } from "vitest";
import { Settings } from "../../../src/base/settings/settings.ts";
import { foundingTopology } from "../../../src/cluster/membership/founding.ts";
import { readPeerList } from "../../../src/cluster/placement/peer-list.ts";
import { modeOf, modeQuestion } from "../../../src/node-lifecycle/start/new-cluster.ts";
import { seedLevels } from "../../../src/node-lifecycle/start/seed-levels.ts";

const SELF = { host: "10.0.0.1", port: 8101 };
const THREE = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];
const EVERY_DATABASE = "0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15";

const optionsOf = (more = {}) => ({ tokens: [], listen: SELF, peers: THREE, ...more });

/** Returns the sighting of a node with the given fields in its hello. */
function sighting(state, more = {}) {
  const options = optionsOf(more);
  const { document } = foundingTopology(options, readPeerList(options), SELF);
  return { address: SELF, hello: { state: { document, ...state } } };
}

describe("the mode of a node that has met no other", () => {
  it.each([
    ["nothing", {}, {}, "all", "slot"],
    ["--strict all", { strictDatabases: "ALL" }, {}, "all", "slot"],
    ["--strict no", { strictDatabases: "no" }, {}, "", "murmur"],
    ["--strict 1", { strictDatabases: "1" }, {}, "1", "murmur"],
    ["--cache", { cache: true }, {}, "", "murmur"],
    ["Dynomite's framing", { linkFraming: "1" }, {}, "", "murmur"],
    ["--members on one machine", {}, { machine: { members: 2, isAlone: true } }, "", "murmur"],
    ["--hash", {}, { hash: "fnv1a_64" }, "all", "fnv1a_64"],
    ["another hash tag", {}, { hashTag: "<>" }, "all", "murmur"],
  ])("follows from %s", (_, given, options, strict, hash) => {
    expect(modeOf({ given, options })).toMatchObject({ strict, hash, replicas: 3 });
  });

  it("is a ring for the directory of a member, unless the flag says otherwise", () => {
    const basis = { options: {}, impliedStrict: "" };
    expect(modeOf({ ...basis, given: {} }).strict).toBe("");
    expect(modeOf({ ...basis, given: { strictDatabases: "all" } }).strict).toBe("all");
  });
});

describe("the mode of a node that has met others", () => {
  const OPEN = { options: {}, given: {} };
  const undecided = sighting({ isFounding: true, isModeOpen: true, strict: EVERY_DATABASE });

  it.each([
    ["a running ring", {}],
    ["a founder of 0.9.0", { isFounding: true }],
  ])("is that of %s, with its hash and its layout", (_, state) => {
    expect(modeOf(OPEN, [undecided, sighting(state, { hash: "crc32" })])).toEqual({
      strict: "",
      hasShards: false,
      hash: "crc32",
      replicas: undefined,
      isAdopted: true,
    });
  });

  it("keeps the hash and the shards of a running strict cluster, with or without the flag", () => {
    const running = [sighting({ strict: EVERY_DATABASE, hasShards: true })];
    for (const given of [{}, { strictDatabases: "all" }]) {
      expect(modeOf({ options: {}, given }, running)).toMatchObject({
        strict: "all",
        hash: "murmur",
        hasShards: true,
      });
    }
  });

  it("is that of a founder with the flag, and never that of a founder without it", () => {
    const decided = sighting({ isFounding: true, isModeOpen: false });
    expect(modeOf(OPEN, [undecided, decided]).strict).toBe("");
    const adopted = sighting({ isFounding: true, isModeOpen: true });
    expect(modeOf(OPEN, [adopted])).toMatchObject({ strict: "all", isAdopted: false });
  });

  it("prefers a running member to a founder", () => {
    const founder = sighting({ isFounding: true, isModeOpen: false, strict: EVERY_DATABASE });
    expect(modeOf(OPEN, [founder, sighting({})]).strict).toBe("");
  });
});

describe("the question for the mode", () => {
  const questionFor = (more, given = {}) => {
    const options = optionsOf(more);
    return modeQuestion({ options, given }, readPeerList(options));
  };

  it.each([
    ["two members", { peers: THREE.slice(1) }, {}],
    ["more members (4) than replicas", { peers: [...THREE, "10.0.0.4"] }, {}],
    ["more members (3) than replicas (--replicas 1)", { replicas: 1 }, {}],
    ["several datacenters", { peers: THREE.map((host, i) => `${host}@dc${i}/`) }, {}],
    ["--members", { machine: { members: 1, isAlone: false } }, {}],
    ["--read-consistency", {}, { readConsistency: "dc_quorum" }],
    ["--counters", {}, { counters: "hits" }],
  ])("is asked for %s, unless a mode is given", (sign, options, given) => {
    expect(questionFor(options, given)).toContain(`a new cluster with ${sign}`);
    expect(questionFor(options, given)).toMatch(/--strict all.*--strict no/);
    for (const mode of [{ strictDatabases: "" }, { strictShards: true }, { bucket: "s3://b" }]) {
      expect(questionFor(options, { ...given, ...mode })).toBeUndefined();
    }
  });

  it.each([
    [{}],
    [{ peers: THREE.slice(0, 1) }],
    [{ peers: THREE.map((host, i) => `${host}@zone${i}`) }],
    [{ peers: [...THREE, "10.0.0.4", "10.0.0.5"], replicas: 5 }],
  ])("is not asked for %j", (options) => {
    expect(questionFor(options)).toBeUndefined();
  });
});

it.each([
  ["no", ""],
  [" False ", ""],
  ["Yes", "all"],
  [EVERY_DATABASE, "all"],
  ["0,1", "0,1"],
])("reads --strict %j as %j", (strictDatabases, value) => {
  expect(new Settings({ strictDatabases }).get("strictDatabases")).toBe(value);
});

describe("the levels of a ring from seeds", () => {
  const QUORUM = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" };
  const racks = (count: number, datacenter = "dc1") =>
    Array.from({ length: count }, (_, i) => ({ datacenter, rack: `rack${i}` }));
  const [self] = racks(1);

  it.each([1, 3])("are quorums with %i racks, whatever other datacenters have", (count) => {
    expect(seedLevels(self!, [...racks(count), ...racks(2, "dc2")], {})).toEqual(QUORUM);
  });

  it("must be chosen with two racks", () => {
    expect(() => seedLevels(self!, racks(2), {})).toThrow(/two racks.*to dc_quorum.*to dc_one/);
    expect(seedLevels(self!, racks(2), { writeConsistency: "dc_quorum" })).toEqual(QUORUM);
    expect(seedLevels(self!, racks(2), { writeConsistency: "dc_one" })).toEqual({});
  });
});
