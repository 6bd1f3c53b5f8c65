// The strict shards, the spare members, and the progress of a split.

import { age } from "../../base/ages.ts";
import { cleanupNotes, splitNote } from "../../cli/status/notes.ts";
import type { RingDescription } from "../../cluster/report/view.ts";
import { clientAddressOf } from "../../health/cluster-facts.ts";
import { formatBytes, formatCount } from "../format.ts";
import { Card, Table } from "../parts.tsx";

const HEAD = ["Shard", "Slots", "Leader", "Other members", "Keys", "Data size"];
const UNKNOWN = "–";

export function Shards({ ring, now }: { ring: RingDescription; now: number }) {
  const shards = ring.shards!;
  const nameOf = (address: string) => clientAddressOf(ring, address);
  const { all, spare, split } = shards;
  return (
    <Card title="Shards">
      <Table head={HEAD}>
        {all.map(({ slots, leader, members, keys, bytes }, number) => (
          <tr class="member" key={slots}>
            <th scope="row">Shard {number}</th>
            <td data-label="Slots">{slots}</td>
            <td data-label="Leader" class="addresses">
              {leader ? nameOf(leader) : <span class="state bad">no leader</span>}
            </td>
            <td data-label="Other members" class="addresses">
              {members
                .filter((member) => member !== leader)
                .map(nameOf)
                .join(", ") || UNKNOWN}
            </td>
            <td data-label="Keys">{keys === null ? UNKNOWN : formatCount(keys)}</td>
            <td data-label="Data size">{bytes === null ? UNKNOWN : formatBytes(bytes)}</td>
          </tr>
        ))}
      </Table>
      <p>Spare members: {spare.map(nameOf).join(", ") || "none"}</p>
      {split && (
        <p role="status">
          {splitNote(split, nameOf)} It began {age(now - split.since)} ago.
        </p>
      )}
      {cleanupNotes(shards).map((note) => (
        <p key={note}>{note}</p>
      ))}
    </Card>
  );
}
