// Tests the HTTP endpoints that describe a ring, and access control for those that change the node.
import { describe, expect, it } from "vitest";
import { SILENT } from "../../../../src/base/logger.ts";
import { MetricRegistry } from "../../../../src/base/metrics.ts";
import { Settings } from "../../../../src/base/settings/settings.ts";
import { describeRing, type RingView } from "../../../../src/cluster/report/view.ts";
import { statsHandler } from "../../../../src/doors/admin-http/stats.ts";
import { TimeoutFactor } from "../../../../src/doors/admin-http/timeout-factor.ts";
import { ClusterMap } from "../../../../src/gossip/cluster-map.ts";
import { ServingState } from "../../../../src/server/serving-state.ts";
import { monitorWith } from "../../health/monitor-under-test.ts";
import { RingViewUnderTest, SINCE } from "../../ring/ring-view.ts";

function door(ring: RingView | undefined, { facts = {}, token = "" } = {}) {
  const settings = new Settings({ statsToken: token });
  const state = new ServingState();
  state.describeRing = () => describeRing(ring!);
  const handler = statsHandler({
    isDraining: () => false,
    health: monitorWith(() => facts),
    metrics: new MetricRegistry(),
    info: () => ({}),
    settings,
    ring,
    state,
    log: SILENT,
    map: new ClusterMap({ self: "n", maxEntries: () => 10 }),
    timeoutFactor: new TimeoutFactor(settings),
  });
  const ask = async (
    path: string,
    { method = "GET", headers = {} as Record<string, string>, isLocal = true } = {},
  ) => {
    const request = new Request(`http://localhost${path}`, { method, headers });
    const answer = await handler(request, { isLocal, remoteAddress: "127.0.0.1:50000" });
    return { status: answer.status, headers: answer.headers, body: await answer.text() };
  };
  return { ask, settings, state };
}

const answerWith = async (facts: object, path = "/readyz") => {
  const { status, body } = await door(undefined, { facts }).ask(path);
  return `${status} ${body}`;
};

describe("/readyz", () => {
  it("is 200 while no rule applies", async () => {
    expect(await answerWith({})).toBe("200 ready\n");
  });

  it("is 503 with the first reason while the node is draining, joining, fenced or gathering", async () => {
    const gathering = { readiness: { isGathering: true } };
    expect(await answerWith(gathering)).toMatch(/^503 gathering: /);
    expect(await answerWith({ ...gathering, isDraining: true })).toBe("503 draining\n");
    expect(await answerWith({ ...gathering, isFenced: true })).toMatch(/^503 fenced: /);
    const joining = { isFenced: true, readiness: { refusalReason: "it has reached 1 of 3" } };
    expect(await answerWith(joining)).toBe("503 joining: it has reached 1 of 3\n");
    expect(await answerWith(joining, "/healthz")).toBe("200 ok\n");
  });

  it.each([
    ["other backends are healthier", { answersReads: true, isOutdone: true }, "503 "],
    ["the backend also refuses reads", { answersReads: false, isOutdone: false }, "503 "],
    ["no other backend is healthier", { answersReads: true, isOutdone: false }, "200 ready\n"],
  ])("reports a backend that refuses commands when %s", async (_, how, start) => {
    const trouble = { ...how, text: "MISCONF" };
    expect(await answerWith({ trouble })).toBe(`${start}refusing: MISCONF\n`);
  });

  it("ignores the strict databases at /readyz/ring", async () => {
    const facts = { strictDelay: "no leader" };
    expect(await answerWith(facts)).toBe("503 strict databases: no leader\n");
    expect(await answerWith(facts, "/readyz/ring")).toBe("200 ready\n");
  });
});

describe("/readyz/ordered", () => {
  it("is 200 if the node waits only for members that start later, and 503 for other reasons", async () => {
    const ask = (facts: object) => answerWith(facts, "/readyz/ordered");
    const refusalReason = "it has reached 1 of 3";
    expect(await ask({ readiness: { refusalReason } })).toMatch(/^503 /);
    const readiness = { refusalReason, awaitsLater: true };
    expect(await ask({ readiness })).toBe(
      `200 ready for the next member: until it is there, joining: ${refusalReason}\n`,
    );
    expect(await answerWith({ readiness })).toMatch(/^503 /);
    expect(await ask({ readiness, operatorRefusal: "standby" })).toMatch(/^503 restricted/);
    expect(await ask({ readiness: { ...readiness, hasWrongClock: true } })).toMatch(/^503 wrong/);
  });
});

describe("/ring", () => {
  it("returns the topology and the state of each member", async () => {
    const { status, headers, body } = await door(new RingViewUnderTest()).ask("/ring");
    expect([status, headers.get("content-type")]).toEqual([200, "application/json"]);
    expect(JSON.parse(body)).toEqual({
      cluster: "c",
      digest: expect.stringMatching(/^[0-9a-f]{16}$/),
      hash: "murmur",
      hashTag: "{}",
      distribution: "vnode",
      coordinating: true,
      refusal: "",
      writeRefusal: "",
      fenced: false,
      withoutQuorum: 0,
      tolerance: expect.objectContaining({ data: expect.objectContaining({ members: null }) }),
      self: 0,
      members: [
        {
          index: 0,
          datacenter: "dc1",
          rack: "r1",
          address: "127.0.0.1:8101",
          tokens: ["1383429731"],
          share: 1,
          state: "up",
          since: SINCE,
          reason: null,
          epoch: "e1",
          rttMs: null,
          clockOffsetMs: null,
          pendingRequests: null,
          queuedBytes: null,
          encrypted: null,
          capabilities: null,
          hints: null,
          hintBytes: null,
          hintsSince: null,
          hintsFull: null,
          life: "active",
          health: null,
          healthSince: null,
          healthReason: null,
          phi: null,
        },
        {
          index: 1,
          datacenter: "dc1",
          rack: "r2",
          address: "127.0.0.2:9101",
          tokens: ["1383429731"],
          share: 1,
          state: "up",
          since: SINCE,
          reason: null,
          epoch: "e1",
          rttMs: 0.5,
          clockOffsetMs: -20,
          pendingRequests: 3,
          queuedBytes: 400,
          encrypted: true,
          capabilities: { colour: "blue" },
          hints: 0,
          hintBytes: 0,
          hintsSince: null,
          hintsFull: false,
          life: "active",
          health: "alive",
          healthSince: SINCE,
          healthReason: "",
          phi: 0.4,
        },
        {
          index: 2,
          datacenter: "dc2",
          rack: "r1",
          address: "127.0.0.3:9101",
          tokens: ["7", "8"],
          share: 1,
          state: "down",
          since: SINCE,
          reason: "lost",
          epoch: null,
          rttMs: null,
          clockOffsetMs: null,
          pendingRequests: null,
          queuedBytes: null,
          encrypted: null,
          capabilities: null,
          hints: 12,
          hintBytes: 3400,
          hintsSince: SINCE,
          hintsFull: true,
          life: "active",
          health: "dead",
          healthSince: SINCE,
          healthReason: "",
          phi: 12,
        },
      ],
      repairOff: "",
      ranges: [
        { members: [0, 1, 2], share: 0.75, equalAt: SINCE },
        { members: [0, 1], share: 0.25, equalAt: null },
      ],
    });
  });

  it("reports why the node is not accepting requests", async () => {
    const ring = new RingViewUnderTest();
    ring.refusal = "because";
    ring.writeRefusal = "the disk is full";
    ring.isFenced = true;
    expect(JSON.parse((await door(ring).ask("/ring")).body)).toMatchObject({
      coordinating: false,
      refusal: "because",
      writeRefusal: "the disk is full",
      fenced: true,
    });
  });
});

describe("/cluster_describe", () => {
  it("returns the topology in Dynomite's format", async () => {
    const { body } = await door(new RingViewUnderTest()).ask("/cluster_describe");
    const server = (host: string, port: number, token: number) => [
      { name: host, host, port, token },
    ];
    expect(JSON.parse(body)).toEqual({
      dcs: [
        {
          name: "dc1",
          racks: [
            { name: "r1", servers: server("127.0.0.1", 8101, 1383429731) },
            { name: "r2", servers: server("127.0.0.2", 9101, 1383429731) },
          ],
        },
        { name: "dc2", racks: [{ name: "r1", servers: server("127.0.0.3", 9101, 7) }] },
      ],
    });
  });
});

it.each(["/ring", "/cluster_describe", "/get_consistency"])(
  "%s on a standalone node is 404, and explains how to join a ring",
  async (path) => {
    expect(await door(undefined).ask(path)).toMatchObject({
      status: 404,
      body: "This node is not a member of a ring: start it with --tokens.\n",
    });
  },
);

describe("consistency levels", () => {
  const change = "/set_consistency/write/dc_quorum";

  it("are reported in Dynomite's format", async () => {
    const { ask, settings } = door(new RingViewUnderTest());
    settings.set("readConsistency", "dc_safe_quorum");
    expect((await ask("/get_consistency")).body).toBe(
      "Read Consistency: DC_SAFE_QUORUM\r\nWrite Consistency: DC_ONE\r\n",
    );
  });

  it.each([
    ["read", "dc_one"],
    ["read", "DC_QUORUM"],
    ["write", "dc_safe_quorum"],
    ["write", "dc_each_safe_quorum"],
  ])("%s is changed to %s by POST, and by GET as Dynomite tools do", async (operation, level) => {
    const setting = operation === "read" ? "readConsistency" : "writeConsistency";
    for (const method of ["GET", "POST"]) {
      const { ask, settings } = door(new RingViewUnderTest());
      settings.set(setting, "dc_quorum");
      const answer = await ask(`/set_consistency/${operation}/${level}`, { method });
      expect([answer.status, answer.body]).toEqual([200, "OK\r\n"]);
      expect(settings.get(setting)).toBe(level.toLowerCase());
    }
  });

  it.each(["/set_consistency/write/dc_two", "/set_consistency/erase/dc_one"])(
    "POST %s is 400, lists the valid values, and changes nothing",
    async (path) => {
      const { ask, settings } = door(new RingViewUnderTest());
      const answer = await ask(path, { method: "POST" });
      expect([answer.status, answer.body]).toEqual([
        400,
        "Nothing was changed: write /set_consistency/<read|write>/<dc_one|dc_quorum|dc_safe_quorum|dc_each_safe_quorum>.\n",
      ]);
      expect(settings.get("writeConsistency")).toBe("dc_one");
    },
  );

  it.each(["/set_consistency/write", "/set_consistency/write/dc_one/x", "/set_consistency//"])(
    "%s is 404",
    async (path) => {
      const answer = await door(new RingViewUnderTest()).ask(path, { method: "POST" });
      expect(answer.status).toBe(404);
    },
  );

  it("are not changed by HEAD", async () => {
    const { ask, settings } = door(new RingViewUnderTest());
    const answer = await ask(change, { method: "HEAD" });
    expect([answer.status, answer.headers.get("allow")]).toEqual([405, "GET, POST"]);
    expect(settings.get("writeConsistency")).toBe("dc_one");
  });

  it.each([
    { referer: "http://evil.example/page" },
    { "sec-fetch-site": "cross-site" },
    { "sec-fetch-site": "none" },
    { host: "evil.example:22222" },
  ])("are not changed by a request from a local browser: %o", async (headers) => {
    for (const method of ["GET", "POST"]) {
      const { ask, settings } = door(new RingViewUnderTest());
      const answer = await ask(change, { method, headers });
      expect([answer.status, answer.body]).toEqual([
        403,
        expect.stringContaining("only programs on"),
      ]);
      expect(settings.get("writeConsistency")).toBe("dc_one");
    }
  });

  it.each(["localhost:22222", "127.0.0.1", "10.1.2.3:80", "[::1]:22222"])(
    "are changed by a local application that sends the Host header %s",
    async (host) => {
      const answer = await door(new RingViewUnderTest()).ask(change, { headers: { host } });
      expect(answer.status).toBe(200);
    },
  );

  it.each<[string, string, { isLocal: boolean; headers?: Record<string, string> }, number, string]>(
    [
      ["another machine", "", { isLocal: false }, 403, "Nothing was changed: only programs on"],
      ["another machine, where there is a token", "t", { isLocal: false }, 403, "needs the token"],
      ["this machine, where there is a token", "t", { isLocal: true }, 403, "needs the token"],
      [
        "a page in a browser on this machine",
        "",
        { isLocal: true, headers: { origin: "http://evil.example" } },
        403,
        "only programs on",
      ],
      [
        "another machine with the token",
        "sesame",
        { isLocal: false, headers: { authorization: "Bearer sesame" } },
        200,
        "OK",
      ],
      [
        "another machine with another token",
        "sesame",
        { isLocal: false, headers: { authorization: "Bearer sesami" } },
        403,
        "this is not the token of --stats-token",
      ],
      [
        "another machine with the beginning of the token",
        "sesame",
        { isLocal: false, headers: { authorization: "Bearer sesa" } },
        403,
        "this is not the token",
      ],
      [
        "this machine with another token",
        "sesame",
        { isLocal: true, headers: { authorization: "Bearer x" } },
        403,
        "this is not the token",
      ],
      [
        "another machine with a token where there is none",
        "",
        { isLocal: false, headers: { authorization: "Bearer x" } },
        403,
        "this node has no token",
      ],
    ],
  )("from %s", async (_, token, request, status, said) => {
    const { ask, settings } = door(new RingViewUnderTest(), { token });
    const answer = await ask(change, { method: "POST", ...request });
    expect([answer.status, answer.body]).toEqual([status, expect.stringContaining(said)]);
    expect(settings.get("writeConsistency")).toBe(status === 200 ? "dc_quorum" : "dc_one");
  });
});
