// How a node finds itself in --peers. The name service, the interfaces and the clock are mocks.
import { expect, it } from "vitest";
import { formatHostPort, parseHostPort } from "../../../src/base/host-port.ts";
import { SILENT } from "../../../src/base/logger.ts";
import { readPeerList } from "../../../src/cluster/placement/peer-list.ts";
import { findOwnPeer, type ListenSource } from "../../../src/conf/own-peer.ts";
import { addressesInHostsFile } from "../../../src/runtime/node/net/hosts-file.ts";

const NAMES: Record<string, string[]> = {
  one: ["10.0.0.1"],
  alias: ["10.0.0.1"],
  two: ["10.0.0.2"],
  service: ["10.0.0.1", "10.0.0.2", "10.0.0.3"],
  dual: ["10.0.0.1", "fd00::1", "127.0.1.1"],
  debian: ["127.0.1.1"],
  // DNS has outdated addresses, of which the second now belongs to this machine.
  "pod-0.peers": ["10.0.0.7"],
  "pod-1.peers": ["10.0.0.1"],
  copied: ["10.0.0.2"],
  cloned: ["10.0.0.2"],
  foreign: ["10.0.0.2"],
};

const FILES: Record<string, string> = {
  "/etc/resolv.conf": "search shop.svc.cluster.local svc.cluster.local.\r\noptions ndots:5\n",
  "/etc/hosts": `# Kubernetes-managed hosts file.
    10.0.0.1\tpod-0.peers.shop.svc.cluster.local\tpod-0 # two.svc.cluster.local
    10.0.0.2 copied.svc.cluster.local
    127.0.1.1 cloned.svc.cluster.local
    10.0.0.1 foreign.example.com`,
};

/**
 * Runs findOwnPeer() on the machine 10.0.0.1. The name "late" resolves after 40 s, and the name
 * "moved" has the address 10.0.0.2 until then. Lookups of "slow" time out until then, and those of
 * "dead" always do.
 */
function find(list: string, listenSource: ListenSource, listen: string, advertise?: string) {
  let now = 0;
  const warnings: string[] = [];
  const own = { listen: parseHostPort(listen)!, listenSource };
  const { peers } = readPeerList({ ...own, tokens: [], peers: list.split(",") });
  const found = findOwnPeer(
    peers,
    { ...own, advertise: advertise === undefined ? undefined : parseHostPort(advertise) },
    {
      lookup: {
        addressesOf: async (host) => {
          if (host === "slow" && now >= 40_000) return ["10.0.0.1"];
          if (host === "slow" || host === "dead") throw new Error(`${host} timed out`);
          if (host === "late") return now >= 40_000 ? ["10.0.0.1"] : [];
          if (host === "moved") return now >= 40_000 ? ["10.0.0.1"] : ["10.0.0.2"];
          return /^\d/.test(host) ? [host] : (NAMES[host] ?? []);
        },
        configuredAddressesOf: (host) => addressesInHostsFile(host, (path) => FILES[path]!),
        localAddresses: () => ["127.0.0.1", "10.0.0.1"],
      },
      runtime: {
        monotonic: () => now,
        after: (ms, task) => {
          now += ms;
          task();
          return { cancel() {} };
        },
      },
      log: { ...SILENT, warn: (text, fields) => warnings.push(`${text} ${fields?.names}`) },
    },
  ).then(({ listen, advertise }) => `${formatHostPort(listen)} as ${formatHostPort(advertise)}`);
  return { found, warnings };
}

const DEFAULT = "127.0.0.1:8101";

it.each<[string, ListenSource, string, string | undefined, string]>([
  ["10.0.0.1,10.0.0.2", "bind", "10.0.0.1:8101", undefined, "10.0.0.1:8101 as 10.0.0.1:8101"],
  ["dual", "bind", "10.0.0.1:8101", undefined, "10.0.0.1:8101 as dual:8101"],
  ["one:7000,two", "bind", "10.0.0.1:8101", undefined, "10.0.0.1:7000 as one:7000"],
  ["10.0.0.1,two", "bind", "one:8101", undefined, "one:8101 as 10.0.0.1:8101"],
  ["one,two", "bind", "0.0.0.0:8101", undefined, "0.0.0.0:8101 as one:8101"],
  ["debian,two", "bind", "0.0.0.0:8101", undefined, "0.0.0.0:8101 as debian:8101"],
  ["one,two", "default", DEFAULT, undefined, "10.0.0.1:8101 as one:8101"],
  [
    "pod-0.peers,pod-1.peers",
    "bind",
    "0.0.0.0:8101",
    undefined,
    "0.0.0.0:8101 as pod-0.peers:8101",
  ],
  [
    "pod-0.peers.shop,dead",
    "default",
    DEFAULT,
    undefined,
    "10.0.0.1:8101 as pod-0.peers.shop:8101",
  ],
  ["one:1,one:2", "dyn-listen", "0.0.0.0:2", undefined, "0.0.0.0:2 as one:2"],
  ["two:9,10.0.0.3", "dyn-listen", "10.0.0.1:8101", "two:9", "10.0.0.1:8101 as two:9"],
])(
  "a node finds itself in the peer list %s with %s %s",
  async (list, source, listen, advertise, expected) => {
    const { found, warnings } = find(list, source, listen, advertise);
    expect([await found, warnings]).toEqual([expected, []]);
  },
);

it.each<[string, ListenSource, string, string, RegExp]>([
  [
    "two,10.0.0.3",
    "bind",
    "10.0.0.1:8101",
    "NOT_IN_PEERS",
    /--bind 10.0.0.1.*two:8101 at 10.0.0.2/,
  ],
  ["two", "default", DEFAULT, "NOT_IN_PEERS", /any address of this machine/],
  ["one", "dyn-listen", "10.0.0.1:7000", "NOT_IN_PEERS", /--dyn-listen 10.0.0.1:7000/],
  ["debian,two", "default", DEFAULT, "NOT_IN_PEERS", /listen on 127.0.1.1.*--bind 0.0.0.0/],
  ["one,alias", "default", DEFAULT, "DUPLICATE_PEER", /alias:8101 and one:8101 are both 10.0.0.1/],
  ["one:1,one:2", "bind", "10.0.0.1:8101", "AMBIGUOUS_PEER", /--dyn-listen one:1/],
  ["service", "default", DEFAULT, "AMBIGUOUS_PEER", /several machines.*joinCluster/],
  ["127.0.0.1,127.0.0.2", "default", DEFAULT, "AMBIGUOUS_PEER", /--bind 127.0.0.1/],
  ["typo,two", "default", DEFAULT, "PEER_UNRESOLVED", /typo in --peers did not resolve within 60/],
  ["dead,two", "default", DEFAULT, "PEER_UNRESOLVED", /dead timed out. Check the name servers/],
])("a node rejects the peer list %s with %s %s", async (list, source, listen, code, message) => {
  await expect(find(list, source, listen).found).rejects.toMatchObject({
    code,
    message: expect.stringMatching(message),
  });
});

it("a node starts with a warning if other members' names do not resolve", async () => {
  const { found, warnings } = find("one,pending", "bind", "0.0.0.0:8101");
  expect(await found).toBe("0.0.0.0:8101 as one:8101");
  expect(warnings).toEqual([expect.stringMatching(/keeps trying.* pending$/)]);
});

it("a node waits for its own name to resolve, and warns once", async () => {
  const { found, warnings } = find("late,two", "bind", "0.0.0.0:8101");
  expect(await found).toBe("0.0.0.0:8101 as late:8101");
  expect(warnings).toEqual([expect.stringMatching(/waits up to 60 s.* late$/)]);
});

it.each([
  ["no member has", "moved,10.0.0.3"],
  ["another member has taken", "moved,two"],
])("a node waits while DNS has its previous address, which %s", async (_, list) => {
  const { found, warnings } = find(list, "bind", "0.0.0.0:8101");
  expect(await found).toBe("0.0.0.0:8101 as moved:8101");
  expect(warnings).toEqual([expect.stringMatching(/previous address.*waits up to 60 s/)]);
});

it("fails without waiting if the list has only IP addresses", async () => {
  const { found, warnings } = find("10.0.0.2,10.0.0.3", "bind", "0.0.0.0:8101");
  await expect(found).rejects.toMatchObject({ code: "NOT_IN_PEERS" });
  expect(warnings).toEqual([]);
});

it.each([
  ["slow,two", "0.0.0.0:8101", "0.0.0.0:8101 as slow:8101"],
  ["10.0.0.1,10.0.0.2", "slow:8101", "slow:8101 as 10.0.0.1:8101"],
  ["one,dead", "0.0.0.0:8101", "0.0.0.0:8101 as one:8101"],
])(
  "a node with the list %s at %s reports a timeout, and starts",
  async (list, listen, expected) => {
    const { found, warnings } = find(list, "bind", listen);
    expect(await found).toBe(expected);
    expect(warnings).toEqual([expect.stringMatching(/timed out.*Check the name servers/)]);
  },
);

it.each(["copied", "cloned", "foreign"])(
  "the hosts file does not make this machine the member %s, whose address is elsewhere",
  async (name) => {
    const { found } = find(`${name},10.0.0.3`, "bind", "0.0.0.0:8101");
    await expect(found).rejects.toMatchObject({ code: "NOT_IN_PEERS" });
  },
);
