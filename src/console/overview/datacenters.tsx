// The replication lag to each other datacenter.

import { LAG_LEGEND, lagNotes, membersUp } from "../../cli/status/datacenters.ts";
import type { DatacenterLag } from "../../cluster/peers/lag-report.ts";
import { isLagging, lagText } from "../../cluster/report/lag-texts.ts";
import type { RingDescription } from "../../cluster/report/view.ts";
import { Card, Table } from "../parts.tsx";

export function Datacenters({ ring }: { ring: RingDescription }) {
  const { datacenters = [] } = ring;
  return (
    <Card title="Other datacenters">
      <Table head={["Datacenter", "Replication", "Lag", "Members up"]}>
        {datacenters.map((lag) => (
          <tr class="member" key={lag.datacenter}>
            <th scope="row">{lag.datacenter}</th>
            <td data-label="Replication">
              <span class={`state ${toneOf(lag)}`}>{lag.state.replace("-", " ")}</span>
            </td>
            <td data-label="Lag">{lagText(lag)}</td>
            <td data-label="Members up">{membersUp(ring, lag)}</td>
          </tr>
        ))}
      </Table>
      {lagNotes(datacenters).map((note) => (
        <p key={note}>{note}</p>
      ))}
      <p class="muted">The lag is {LAG_LEGEND}</p>
    </Card>
  );
}

function toneOf(lag: DatacenterLag): string {
  if (lag.state === "unreachable" || lag.state === "too-slow") return "bad";
  return lag.state === "live" && !isLagging(lag) ? "good" : "warning";
}
