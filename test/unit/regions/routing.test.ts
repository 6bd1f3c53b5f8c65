// The choice of a region, sync tokens, and the options of regionalObject().
import { describe, expect, it } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import type { Runtime } from "../../../src/base/runtime.ts";
import { nearestRegion, type RegionName } from "../../../src/regions/places.ts";
import { ReadYourWrites } from "../../../src/regions/read-your-writes.ts";
import { BLOCKING_WRITE, kindOfRequest, READ, WRITE } from "../../../src/regions/request-kind.ts";
import { route } from "../../../src/regions/routing.ts";
import { readToken, tokenText } from "../../../src/regions/sync-token.ts";
import { readRegionalOptions } from "../../../src/runtime/workers/regions/options.ts";

const regions = ["enam", "weur", "apac"] as const;
const TOKYO = { latitude: "35.7", longitude: "139.7" };
const never = () => new Promise<never>(() => {});

/** Every timeout expires as soon as nothing else can happen. */
const runtime: Pick<Runtime, "after"> = {
  after(_, task) {
    const timer = setImmediate(task);
    return { cancel: () => clearImmediate(timer) };
  },
};

it("finds the nearest region, also across the date line", () => {
  expect(nearestRegion(regions, { latitude: "-13.8", longitude: "-171.8" })).toBe("apac");
  expect(nearestRegion(["apac", "apac-ne", "apac-se"], TOKYO)).toBe("apac-ne");
  expect(nearestRegion(regions, { latitude: 0, longitude: 0 })).toBe("weur");
  expect(nearestRegion(regions, { latitude: "", longitude: null })).toBeUndefined();
});

it.for([
  ["/get/a", "", READ],
  ["/%53ET/a", "1", WRITE],
  ["/pipeline", '[["select",1],["GET","a"]]', READ],
  ["//pipeline", '[["get","a"],["getex","a"]]', WRITE],
  ["/", '["evalsha_ro","0",0]', WRITE],
  ["/", '["FT.AGGREGATE","i","*","WITHCURSOR"]', WRITE],
  ["/", '["xread","BLOCK",0,"streams","a","$"]', { writes: false, blocks: true }],
  ["/blpop/a/0", "", BLOCKING_WRITE],
  ["/", "[", READ],
] as const)("classifies %s %s", ([path, body, kind]) => {
  expect(kindOfRequest(new URL(`http://worker${path}`), "POST", Buffer.from(body))).toEqual(kind);
});

const [ELSEWHERE, BEHIND, UNREACHABLE] = [
  "REGION_ELSEWHERE",
  "REGION_BEHIND",
  "REGION_UNREACHABLE",
];

it.for([
  ["a failed read moves on", READ, ["fails", "hangs"], "apac enam weur", "ok"],
  ["an overloaded region keeps its reads", READ, ["overloaded"], "apac", UNREACHABLE],
  ["a failed write does not", WRITE, ["fails"], "apac", UNREACHABLE],
  ["nor does a write without an answer", WRITE, ["hangs"], "apac", UNREACHABLE],
  ["the primary replaces a joining region", WRITE, [ELSEWHERE], "apac enam", "ok"],
  [
    "a joining region hides no failure",
    READ,
    [ELSEWHERE, "fails", ELSEWHERE],
    "apac enam weur",
    UNREACHABLE,
  ],
  ["the last writer replaces a lagging region", READ, [BEHIND], "apac weur", "ok"],
  ["a read reports the lag", READ, [BEHIND, "hangs"], "apac weur", BEHIND],
  ["a write reports its unknown outcome", WRITE, [BEHIND, "fails"], "apac weur", UNREACHABLE],
] as const)("%s", async ([, kind, faults, path, outcome]) => {
  const asked: RegionName[] = [];
  const send = async (region: RegionName) => {
    const fault = faults[asked.push(region) - 1];
    if (fault === undefined) return "ok";
    if (fault === "hangs") return never();
    if (fault === "overloaded") throw Object.assign(new Error("busy"), { overloaded: true });
    throw fault === "fails" ? new Error("reset") : new RingletError(fault, "refused");
  };
  const request = { kind, token: readToken("enam.1_weur.1"), from: TOKYO, send };
  const routed = route({ regions, primary: "enam", writes: "nearest" }, request, runtime);
  expect(await routed.catch(({ code }) => code)).toBe(outcome);
  expect(asked.join(" ")).toBe(path);
});

describe("a sync token", () => {
  const regionThat = (catchUp: (origin: RegionName) => Promise<boolean>) =>
    new ReadYourWrites("apac", { written: 7n, received: () => 5n, catchUp }, runtime);

  it("makes a region fetch only the missing writes, and only for a known client", async () => {
    const asked: RegionName[] = [];
    const region = regionThat(async (origin) => asked.push(origin) > 0);
    const token = readToken("apac.ff_enam.4_weur.ff_oc.6_mars.1_me.x");
    await region.wait(token, async () => false);
    expect(asked).toEqual([]);
    const checked = await region.wait(token, async () => true);
    expect(asked).toEqual(["weur", "oc"]);
    expect(tokenText(region.next(checked, WRITE))).toBe("enam.4_weur.5_oc.5_apac.7");
  });

  it("has one wait for concurrent requests", async () => {
    const asked: RegionName[] = [];
    const region = regionThat(async (origin) => asked.push(origin) > 0);
    await Promise.all([1, 2].map(() => region.wait(readToken("enam.6"), async () => true)));
    expect(asked).toEqual(["enam"]);
  });

  it("causes a bounded wait", async () => {
    const waited = regionThat(never).wait(readToken("enam.6"), async () => true);
    await expect(waited).rejects.toMatchObject({ code: BEHIND });
  });

  it("covers a blocking command that writes after its headers were sent", () => {
    expect(regionThat(never).next(new Map(), BLOCKING_WRITE).get("apac")).toBeGreaterThan(7n);
  });
});

describe("options", () => {
  const namespaceIn = (area: string) => ({
    getByName: (name: string, options: unknown) => ({ area, name, options }),
    idFromName: (name: string) => `${area}/${name}`,
    jurisdiction: namespaceIn,
  });
  const read = (more: object) =>
    readRegionalOptions({ namespace: namespaceIn(""), regions, primary: "enam", ...more });

  it("place each object in its region and jurisdiction", () => {
    const config = read({ regions: "ENAM, weur".split(","), jurisdiction: "eu" });
    expect(config.regions).toEqual(["enam", "weur"]);
    expect(config.stub("weur")).toEqual({
      area: "eu",
      name: "weur",
      options: { locationHint: "weur" },
    });
    expect(["eu/weur", "/weur"].map(config.regionOf)).toEqual(["weur", undefined]);
  });

  it.for([
    [{ namespace: undefined }, "namespace: expected the binding"],
    [{ regions: "enam" }, "regions: expected an array"],
    [{ primary: undefined }, "primary: expected one of"],
    [{ primary: "oc" }, "add it to regions"],
    [{ retired: ["enam"] }, "cannot be retired"],
    [{ retired: ["weur"] }, "remove it from one of the lists"],
    [{ write: "nearest" }, "use writes"],
    [{ aclUsers: "user ann on" }, "Use password, and ticketKeys"],
    [{ writeConsistency: "dc_each_safe_quorum" }, "remove this option"],
  ] as const)("refuse %o", ([options, message]) => {
    expect(() => read(options)).toThrow(message);
  });
});
