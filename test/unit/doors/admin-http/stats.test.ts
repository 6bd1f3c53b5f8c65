// Tests the HTTP endpoints for health and statistics.

import { describe, expect, it } from "vitest";
import { SILENT } from "../../../../src/base/logger.ts";
import { type MetricFamily, MetricRegistry } from "../../../../src/base/metrics.ts";
import { Settings } from "../../../../src/base/settings/settings.ts";
import { statsHandler } from "../../../../src/doors/admin-http/stats.ts";
import { TimeoutFactor } from "../../../../src/doors/admin-http/timeout-factor.ts";
import { ClusterMap } from "../../../../src/gossip/cluster-map.ts";
import type { Group } from "../../../../src/group/group.ts";
import type { GroupRole, GroupStatus } from "../../../../src/group/status/status.ts";
import { factsOf } from "../../../../src/health/facts.ts";
import { ServingState } from "../../../../src/server/serving-state.ts";
import { Histogram } from "../../../reference/histogram.ts";
import { parseOpenMetrics } from "../../../reference/open-metrics.ts";
import { monitorWith } from "../../health/monitor-under-test.ts";

const CLIENTS: MetricFamily = {
  name: "ringlet_clients",
  type: "gauge",
  help: "Clients now.",
  read: () => 3,
};

interface DoorOptions {
  readonly families?: readonly MetricFamily[];
  readonly draining?: boolean;
  readonly info?: () => unknown;
  readonly groups?: object;
}

function door({
  families = [CLIENTS],
  draining = false,
  info = () => ({}),
  groups,
}: DoorOptions = {}) {
  const metrics = new MetricRegistry();
  for (const family of families) metrics.add(family);
  const settings = new Settings();
  const state = new ServingState();
  const handler = statsHandler({
    isDraining: () => draining,
    metrics,
    info,
    settings,
    ring: undefined,
    state,
    log: SILENT,
    health: monitorWith(() =>
      factsOf({
        node: { settings, groups },
        dispatcher: { state, access: {} },
        isDraining: draining,
      } as never),
    ),
    map: new ClusterMap({ self: "n", maxEntries: () => 10 }),
    timeoutFactor: new TimeoutFactor(settings),
  });
  return (path: string, method = "GET", headers = {}) =>
    handler(new Request(`http://localhost${path}`, { method, headers }), {
      isLocal: true,
      remoteAddress: "127.0.0.1:50000",
    });
}

describe("the format of /metrics", () => {
  it.each([
    ["*/*", "application/openmetrics-text"],
    ["application/json", "application/openmetrics-text"],
    ["application/json, text/plain, */*", "application/openmetrics-text"],
    [
      "application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.3,*/*;q=0.2",
      "application/openmetrics-text",
    ],
    ["text/plain;q=0", "application/openmetrics-text"],
    ["Text/Plain", "text/plain"],
    ["text/plain;version=0.0.4;q=1,*/*;q=0.1", "text/plain"],
    ["application/openmetrics-text; q=0, */*", "text/plain"],
  ])("with Accept: %s is %s", async (accept, type) => {
    const answer = await door()("/metrics", "GET", { accept });
    expect(answer.headers.get("content-type")!.split(";")[0]).toBe(type);
    expect((await answer.text()).endsWith("# EOF\n")).toBe(type !== "text/plain");
  });

  it("names families after their samples in the Prometheus text format", async () => {
    const families: MetricFamily[] = [
      { name: "ringlet_a_bytes", type: "counter", unit: "bytes", help: 'An "a".', read: () => 2 },
      {
        name: "ringlet_b",
        type: "info",
        help: "B.",
        read: () => [{ labels: { c: '"' }, value: 1 }],
      },
    ];
    const answer = await door({ families })("/metrics", "GET", { accept: "text/plain" });
    expect(await answer.text()).toBe(`# TYPE ringlet_a_bytes_total counter
# HELP ringlet_a_bytes_total An "a".
ringlet_a_bytes_total 2
# TYPE ringlet_b_info gauge
# HELP ringlet_b_info B.
ringlet_b_info{c="\\""} 1
`);
  });
});

describe("/healthz", () => {
  it("is 200 ok while the node accepts clients", async () => {
    const answer = await door()("/healthz");
    expect([answer.status, await answer.text()]).toEqual([200, "ok\n"]);
  });

  it("is 503 draining while the node closes", async () => {
    const answer = await door({ draining: true })("/healthz");
    expect([answer.status, await answer.text()]).toEqual([503, "draining\n"]);
  });
});

describe("/readyz", () => {
  const askWith = async (role: GroupRole, present: number) => {
    const status = { role, votes: { all: 3, present, needed: 2 } } as GroupStatus;
    const groups = { all: new Map([["default", { status } as Group]]) };
    const answer = await door({ groups })("/readyz");
    return `${answer.status} ${await answer.text()}`;
  };

  it("is 503 until a returning node has regained its vote in the Raft group", async () => {
    expect(await askWith("returns", 2)).toMatch(/^503 returning: .* of the group default/);
    expect(await askWith("votes", 3)).toBe("200 ready\n");
    expect(await askWith("learns", 3)).toBe("200 ready\n");
  });

  it("does not wait for a group that has lost its majority", async () => {
    expect(await askWith("returns", 1)).toBe("200 ready\n");
  });
});

describe("/info", () => {
  it("returns the node's information as JSON", async () => {
    const answer = await door({ info: () => ({ server: { version: "1" } }) })("/info");
    expect(answer.headers.get("content-type")).toBe("application/json");
    expect(await answer.json()).toEqual({ server: { version: "1" } });
  });

  it("is 500 with the error if collecting the information fails, and other endpoints still work", async () => {
    const get = door({
      info: () => {
        throw new Error("no facts");
      },
    });
    const answer = await get("/info");
    expect(answer.status).toBe(500);
    expect(await answer.text()).toContain("no facts");
    expect((await get("/healthz")).status).toBe(200);
  });
});

describe("/", () => {
  const index = async () => {
    const answer = await door()("/");
    return { type: answer.headers.get("content-type"), page: await answer.text() };
  };

  it("is an HTML index that links to and describes the read-only endpoints", async () => {
    const { type, page } = await index();
    expect(type).toBe("text/html; charset=utf-8");
    const links = [...page.matchAll(/<a href="\.([^"]+)">\1<\/a><dd>[A-Z][^<]+\./g)].map(
      ([, to]) => to,
    );
    expect(links).toEqual(expect.arrayContaining(["/healthz", "/readyz", "/metrics", "/info"]));
    for (const link of links) expect((await door()(link!)).status).toBe(200);
  });

  it("lists the administrative endpoints without linking to them", async () => {
    const { page } = await index();
    expect(page).toContain("<code>/loglevelup</code>");
    expect(page).not.toContain('href="./loglevelup"');
  });
});

describe("any other request", () => {
  it("to an unknown path is 404 and lists the valid paths", async () => {
    const answer = await door()("/metric");
    expect(answer.status).toBe(404);
    expect(await answer.text()).toBe(
      "No endpoint at /metric. The index at / describes the endpoints: /healthz, /readyz, /readyz/ring, /readyz/ordered, /metrics, /info, /ring, /growth, /map, /map/{key}, /ping, /cluster_describe, /get_consistency, /set_consistency/{read|write}/{level}, /state/get_state, /state/{normal|standby|writes_only|resuming}, /peer/{up|down|reset}/{address|all}, /get_timeout_factor, /set_timeout_factor/{1-10}, /loglevelup, /logleveldown, /setloglevel/{0-11}, /read_repairs/{enable|disable}, /historeset, /console/{name}, /help.\n",
    );
  });

  it("with an unsupported method is 405 and lists the allowed methods", async () => {
    const answer = await door()("/metrics", "POST");
    expect(answer.status).toBe(405);
    expect(answer.headers.get("allow")).toBe("GET, HEAD");
    expect(await answer.text()).toBe("/metrics accepts GET and HEAD, not POST.\n");
  });

  it("with HEAD is answered like GET", async () => {
    expect((await door()("/metrics", "HEAD")).status).toBe(200);
  });
});

describe("/metrics", () => {
  async function families(...list: MetricFamily[]) {
    const answer = await door({ families: list })("/metrics");
    expect(answer.headers.get("content-type")).toBe(
      "application/openmetrics-text; version=1.0.0; charset=utf-8",
    );
    return parseOpenMetrics(await answer.text());
  }

  it("is empty if no metric families are registered", async () => {
    expect((await families()).size).toBe(0);
  });

  it("formats counters, gauges and info metrics according to OpenMetrics", async () => {
    const parsed = await families(
      {
        name: "ringlet_received_bytes",
        type: "counter",
        unit: "bytes",
        help: "Bytes received.",
        read: () => 2 ** 53 - 1,
      },
      CLIENTS,
      {
        name: "ringlet_build",
        type: "info",
        help: "The build.",
        read: () => [{ labels: { version: "0.1.0" }, value: 1 }],
      },
    );
    expect(Object.fromEntries(parsed)).toEqual({
      ringlet_received_bytes: {
        type: "counter",
        unit: "bytes",
        help: "Bytes received.",
        samples: [{ name: "ringlet_received_bytes_total", labels: {}, value: 2 ** 53 - 1 }],
      },
      ringlet_clients: {
        type: "gauge",
        unit: "",
        help: "Clients now.",
        samples: [{ name: "ringlet_clients", labels: {}, value: 3 }],
      },
      ringlet_build: {
        type: "info",
        unit: "",
        help: "The build.",
        samples: [{ name: "ringlet_build_info", labels: { version: "0.1.0" }, value: 1 }],
      },
    });
  });

  it("preserves text that needs escaping, and non-integer values", async () => {
    const text = 'a "quote", a \\ and\na line\\n';
    const values = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, Number.NaN, 1e300, 0.1, -5];
    const parsed = await families({
      name: "ringlet_odd",
      type: "gauge",
      help: text,
      read: () => values.map((value, at) => ({ labels: { text, at: String(at) }, value })),
    });
    const odd = parsed.get("ringlet_odd")!;
    expect(odd.help).toBe(text);
    expect(odd.samples.map((sample) => sample.value)).toEqual(values);
    expect(odd.samples.map((sample) => sample.labels.text)).toEqual(values.map(() => text));
  });

  it("formats histograms with cumulative buckets, a count and a sum", async () => {
    const quick = new Histogram();
    for (const ms of [0, 0.064, 0.065, 1, 1, 999, 20_000]) quick.record(ms);
    const parsed = await families({
      name: "ringlet_latency_seconds",
      type: "histogram",
      unit: "seconds",
      help: "Latency.",
      read: () => [
        { labels: { level: "dc_one" }, counts: quick },
        { labels: { level: "dc_quorum" }, counts: new Histogram() },
      ],
    });
    const { samples } = parsed.get("ringlet_latency_seconds")!;
    const of = (level: string, name: string) =>
      samples.filter((sample) => sample.labels.level === level && sample.name.endsWith(name));
    const buckets = of("dc_one", "_bucket").map(({ labels, value }) => [labels.le, value]);
    expect(buckets.length).toBe(19);
    expect(Object.fromEntries(buckets)).toMatchObject({
      "0.000064": 2,
      "0.000128": 3,
      "0.000512": 3,
      "0.001024": 5,
      "0.524288": 5,
      "1.048576": 6,
      "8.388608": 6,
      "+Inf": 7,
    });
    expect(of("dc_one", "_count")[0]!.value).toBe(7);
    expect(of("dc_one", "_sum")[0]!.value).toBeCloseTo(21.001129, 9);
    expect(of("dc_quorum", "_count")[0]!.value).toBe(0);
  });

  it("reads current values for every request", async () => {
    let clients = 0;
    const get = door({ families: [{ ...CLIENTS, read: () => ++clients }] });
    await get("/metrics");
    expect(await (await get("/metrics")).text()).toContain("\nringlet_clients 2\n");
  });
});

describe("a metric family", () => {
  it.each([
    ["clients", "must be snake case with the prefix ringlet_"],
    ["ringlet_Clients", "must be snake case with the prefix ringlet_"],
    ["ringlet_clients_total", "ends with a suffix that is reserved for samples"],
  ])("named %s is refused", (name, reason) => {
    const metrics = new MetricRegistry();
    expect(() => metrics.add({ ...CLIENTS, name })).toThrow(`metric family ${name} ${reason}`);
  });

  it("is refused if its name lacks the unit suffix or is already registered", () => {
    const metrics = new MetricRegistry();
    expect(() => metrics.add({ ...CLIENTS, type: "gauge", unit: "bytes" })).toThrow(
      "must end with _bytes",
    );
    metrics.add(CLIENTS);
    expect(() => metrics.add(CLIENTS)).toThrow("is already registered");
  });
});

function histogram(...samples: string[]): string {
  const lines = samples.map((sample) => `ringlet_a${sample}\n`).join("");
  return `# TYPE ringlet_a histogram\n${lines}# EOF\n`;
}

describe("the tests' OpenMetrics parser rejects", () => {
  it.each([
    ["an exposition without # EOF", "ringlet_a 1\n"],
    ["a sample without metadata", "ringlet_a 1\n# EOF\n"],
    ["a counter without _total", "# TYPE ringlet_a counter\nringlet_a 1\n# EOF\n"],
    ["a negative counter", "# TYPE ringlet_a counter\nringlet_a_total -1\n# EOF\n"],
    ["an unescaped quote", '# TYPE ringlet_a gauge\nringlet_a{b="c"d"} 1\n# EOF\n'],
    ["a sample that is there twice", "# TYPE ringlet_a gauge\nringlet_a 1\nringlet_a 1\n# EOF\n"],
    ["a family without its unit", "# TYPE ringlet_a gauge\n# UNIT ringlet_a bytes\n# EOF\n"],
    [
      "a family in two parts",
      "# TYPE ringlet_a gauge\n# TYPE ringlet_b gauge\n# HELP ringlet_a x\n# EOF\n",
    ],
    ["a histogram without +Inf", histogram('_bucket{le="1.0"} 1', "_count 1", "_sum 1")],
    [
      "a histogram whose buckets fall",
      histogram('_bucket{le="1.0"} 2', '_bucket{le="+Inf"} 1', "_count 1", "_sum 1"),
    ],
    [
      "a histogram whose bounds fall",
      histogram(
        '_bucket{le="2.0"} 1',
        '_bucket{le="1.0"} 1',
        '_bucket{le="+Inf"} 1',
        "_count 1",
        "_sum 1",
      ),
    ],
    ["a histogram with another count", histogram('_bucket{le="+Inf"} 1', "_count 2", "_sum 1")],
    ["a histogram without a sum", histogram('_bucket{le="+Inf"} 1', "_count 1")],
    [
      "a histogram bound without a decimal point",
      histogram('_bucket{le="1"} 1', '_bucket{le="+Inf"} 1', "_count 1", "_sum 1"),
    ],
    ["two spaces", "# TYPE ringlet_a gauge\nringlet_a  1\n# EOF\n"],
    ["an empty line", "# TYPE ringlet_a gauge\n\nringlet_a 1\n# EOF\n"],
  ])("%s", (_, exposition) => {
    expect(() => parseOpenMetrics(exposition)).toThrow();
  });
});
