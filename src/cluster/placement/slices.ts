/**
 * Builds the tables for random slicing. Each rack divides 2^64 points among its members, in slices
 * without gaps. A 32-bit token is the point token × 2^32, a 64-bit token is a point, and of a
 * 128-bit token the upper half is used. The text form of a table is:
 *
 *   rack:datacenter:token=end,token=end,…
 *
 * `token` is the first token of the member that owns the slice, and `end` is the slice's last point
 * in decimal. The ends ascend, and the last one is 18446744073709551615. A member may own several
 * slices, which lets a table change without moving many keys.
 */
import { RingletError } from "../../base/errors.ts";
import type { Datacenter, Member, Rack } from "./member.ts";
import { shown } from "./seed.ts";

/** The points after the previous slice, up to and including `end`. */
export interface Slice {
  readonly end: bigint;
  readonly member: Member;
}

export interface RackSlices {
  readonly datacenter: string;
  readonly rack: string;
  readonly slices: readonly Slice[];
}

export const LAST_POINT = (1n << 64n) - 1n;

/**
 * Returns the tables of all racks, in rack order. A rack that has no table in `texts` gets equal
 * slices. Throws RingletError BAD_SLICES.
 */
export function buildSlices(
  texts: readonly string[],
  datacenters: readonly Datacenter[],
): RackSlices[] {
  const given = new Map<string, string>();
  for (const text of texts) {
    const match = /^([^:]+:[^:]+):([^:]+)$/.exec(text.trim());
    if (match === null) throw badSlices(text, "write rack:datacenter:token=end,token=end,…");
    if (given.has(match[1]!)) throw badSlices(text, "its rack has two tables; leave one out");
    given.set(match[1]!, match[2]!);
  }
  const tables = datacenters.flatMap(({ name: datacenter, racks }) =>
    racks.map((rack): RackSlices => {
      const place = `${rack.name}:${datacenter}`;
      const table = given.get(place);
      given.delete(place);
      const slices = table === undefined ? equalSlices(rack) : readTable(table, rack);
      return { datacenter, rack: rack.name, slices };
    }),
  );
  for (const place of given.keys()) throw badSlices(place, "there is no such rack");
  return tables;
}

function equalSlices({ members }: Rack): Slice[] {
  const count = BigInt(members.length);
  return members.map((member, i) => ({
    end: ((LAST_POINT + 1n) * BigInt(i + 1)) / count - 1n,
    member,
  }));
}

function readTable(table: string, rack: Rack): Slice[] {
  let before = -1n;
  const slices = table.split(",").map((entry): Slice => {
    const match = /^(-?\d{1,39})=(\d{1,20})$/.exec(entry.trim());
    if (match === null) throw badSlices(entry, "write token=end with decimal numbers");
    const member = rack.members.find(({ tokenTexts }) => tokenTexts[0] === match[1]);
    if (member === undefined) {
      throw badSlices(entry, `no member of rack ${rack.name} has ${match[1]} as its first token`);
    }
    const end = BigInt(match[2]!);
    if (end <= before || end > LAST_POINT) {
      throw badSlices(entry, `ends must ascend and be at most ${LAST_POINT}`);
    }
    before = end;
    return { end, member };
  });
  if (before !== LAST_POINT) throw badSlices(table, `the last slice must end at ${LAST_POINT}`);
  return slices;
}

function badSlices(text: string, reason: string): RingletError {
  return new RingletError("BAD_SLICES", `slices ${shown(text)}: ${reason}`);
}
