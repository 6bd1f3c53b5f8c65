// The membership change that the autopilot chooses in each situation.
import { expect, it } from "vitest";
import {
  nextChange,
  type OwnerState,
  PROVEN_MS,
  type Standby,
  spreadingChange,
} from "../../../src/autopilot/rules.ts";
import type { WantedChange } from "../../../src/cluster/membership/messages.ts";

/** Returns owners that are named a, b, c and so on. */
const owners = (conditions: string): OwnerState[] =>
  conditions.split(" ").map((condition, i) => ({
    place: "abcde"[i]!,
    address: { host: "abcde"[i]!, port: 1 },
    machine: "abcde"[i]!,
    datacenter: "dc",
    rack: `rack${i + 1}`,
    condition: condition as OwnerState["condition"],
  }));

/** Returns one standby for each letter, oldest first. */
const standbys = (hosts: string): Standby[] =>
  [...hosts].map((id, startedAt) => ({
    id,
    address: { host: id, port: 1 },
    machine: id,
    startedAt,
  }));

const chosen = (owners: OwnerState[], standbys: Standby[], replicas: number, now = 10): string =>
  described(nextChange(owners, standbys, replicas, now));

function described(change: WantedChange | undefined): string {
  const { adds = [], removes = [], accepts } = change ?? {};
  expect(accepts?.writes ?? accepts?.groups).toBeUndefined();
  const added = adds.map(({ instance, instead, rack }) => `${instance} for ${instead ?? rack}`);
  return [...added, ...removes.map((place) => `remove ${place}`)].join(", ") || "wait";
}

it.each([
  ["up up up", "xy", 3, "wait"],
  ["up", "xy", 3, "y for rack2"],
  ["up up down", "x", 3, "wait"],
  ["up up dead", "x", 3, "x for c"],
  ["up up dead", "", 3, "wait"],
  ["up up dead", "xy", 3, "x for c"],
  ["up up dead", "cx", 3, "c for c"],
  ["up up dead", "xc", 3, "x for c"],
  ["up up up dead dead", "xd", 5, "x for e, d for d"],
  ["up up stopping", "xy", 3, "y for c"],
  ["up dead dead", "xy", 3, "wait"],
  ["up dead", "x", 3, "wait"],
  ["up up stopping", "", 3, "remove c"],
  ["up up stopping", "a", 3, "remove c"],
  ["up stopping down", "xy", 3, "x for c, y for b"],
  ["up stopping down", "x", 3, "x for c"],
  ["up stopping down", "", 3, "remove c"],
  ["stopping stopping stopping", "xyz", 3, "z for a, y for b, x for c"],
  ["stopping stopping stopping", "", 3, "wait"],
  ["up up up dead dead", "x", 5, "x for d, remove e"],
  ["up up stopping dead dead", "", 5, "wait"],
  ["up up up stopping", "x", 3, "remove d"],
])("owners %j, standbys %j, %i replicas: %s", (conditions, hosts, replicas, expected) => {
  expect(chosen(owners(conditions), standbys(hosts), replicas)).toBe(expected);
});

it("prefers a standby on a machine without an owner to a younger one", () => {
  const [older, younger] = standbys("xy");
  expect(chosen(owners("up up"), [older!, { ...younger!, machine: "a" }], 3)).toBe("x for rack3");
});

it("prefers a standby that has run for long to a free machine after a crash", () => {
  const [older, younger] = standbys("xy");
  const all = [{ ...older!, machine: "a" }, younger!];
  expect(chosen(owners("up up dead"), all, 3, PROVEN_MS)).toBe("x for c");
  expect(chosen(owners("up up dead"), all, 3, 2 * PROVEN_MS)).toBe("y for c");
});

it.each([
  ["up up up", "ppq", "r", "x for b"],
  ["up up up", "ppq", "qr", "y for b"],
  ["up up up", "ppp", "q", "x for c"],
  ["up up up", "ppq", "pq", "wait"],
  ["up up up", "pqr", "s", "wait"],
  ["up up down", "ppq", "r", "wait"],
  ["up up up up up", "pppqr", "q", "x for c"],
])("owners %j on the machines %j, standbys on %j: %s", (conditions, used, offered, expected) => {
  const placed = owners(conditions).map((owner, i) => ({ ...owner, machine: used[i] }));
  const free = [...offered].map((machine, i) => ({ ...standbys("xy")[i]!, machine }));
  expect(described(spreadingChange(placed, free))).toBe(expected);
});
