// The overview: the ring, its members and their repairs, or the statistics of a standalone node.

import { age } from "../../base/ages.ts";
import type { Overview } from "../../doors/admin-http/console/overview.ts";
import { hasRingDatabases } from "../../health/cluster-facts.ts";
import { formatBytes, formatCount } from "../format.ts";
import { Card, Statistics } from "../parts.tsx";
import { Charts } from "./charts.tsx";
import { Datacenters } from "./datacenters.tsx";
import { Growth } from "./growth.tsx";
import { Members, memoryText } from "./members.tsx";
import { MembershipChange, Repairs } from "./progress.tsx";
import { RingDrawing } from "./ring-drawing.tsx";
import { Shards } from "./shards.tsx";

/** `isStale` greys the view out, because the node has stopped responding. */
export function OverviewView({ overview, isStale }: { overview: Overview; isStale: boolean }) {
  const { ring, growth, now } = overview;
  const isRing = ring !== undefined && hasRingDatabases(ring);
  return (
    <div class={isStale ? "stack stale" : "stack"}>
      {ring?.change && <MembershipChange change={ring.change} now={now} isRing={isRing} />}
      {isRing && ring.datacenters && <Datacenters ring={ring} />}
      {ring === undefined ? (
        <Standalone overview={overview} />
      ) : (
        <div class={isRing ? "cluster" : undefined}>
          {isRing && <RingDrawing ring={ring} />}
          <Members ring={ring} summaries={overview.summaries} now={now} />
        </div>
      )}
      {ring?.shards && <Shards ring={ring} now={now} />}
      <Charts />
      {growth && growth.strict !== "all" && <Growth report={growth} />}
      {ring && <Repairs ring={ring} counts={overview.repairs} now={now} />}
    </div>
  );
}

function Standalone({ overview: { info, summaries } }: { overview: Overview }) {
  const summary = summaries[0]!;
  const data =
    info.backend_enabled === "1"
      ? { "Backend (proxy mode)": info.server_address ?? "" }
      : {
          Keys: formatCount(summary.keys),
          "Data size": memoryText(summary),
          Persistence:
            info.aof_enabled === "1"
              ? "on disk"
              : info.bucket_role === "home"
                ? "in a bucket"
                : "none",
        };
  const values = {
    ...data,
    "Process memory": formatBytes(summary.residentBytes),
    Clients: formatCount(summary.clients),
    Uptime: age(Number(info.uptime_in_seconds) * 1000),
  };
  return (
    <Card title="Standalone node">
      <Statistics values={values} />
    </Card>
  );
}
