// Shows the entries of SLOWLOG GET.

import { useState } from "preact/hooks";
import { type Bytes, shown, shownAsArgument } from "../../client/text/bytes.ts";
import { formatSeconds } from "../format.ts";
import { Card, Problem, Table } from "../parts.tsx";
import type { Connection } from "./connection.ts";
import { type LoadPage, usePages } from "./use-pages.ts";

type Entry = [
  id: bigint,
  unixSeconds: bigint,
  microseconds: bigint,
  args: Bytes[],
  address: Bytes,
  name: Bytes,
];

const MAX_ENTRIES = 128;

/** Recognizes the client that SLOWLOG GET names for the commands of a strict database's log. */
const isFromRaftLog = (address: Bytes, name: Bytes): boolean =>
  address === "?:0" && name === "strict-log";

export function SlowLog({ connection }: { connection: Connection }) {
  const loader = (): LoadPage<Entry> => async () => {
    const [items] = await connection.read<[Entry[]]>(["SLOWLOG", "GET", MAX_ENTRIES]);
    return { items };
  };
  const [load, setLoad] = useState(loader);
  const { items, isLoading, problem } = usePages(load);
  return (
    <Card title="Slow log">
      <p class="more muted">
        The latest commands on this node that took longer than slowlog-log-slower-than.
        <button type="button" data-takes-focus onClick={() => setLoad(loader)}>
          Refresh
        </button>
      </p>
      <Problem text={problem} />
      {items.length === 0 && !isLoading && !problem && (
        <p class="placeholder">The slow log is empty.</p>
      )}
      {items.length > 0 && (
        <Table head={["Time", "Duration", "Command", "Client"]}>
          {items.map(([id, unixSeconds, microseconds, args, address, name]) => (
            <tr key={String(id)} class="slow">
              <td>{new Date(Number(unixSeconds) * 1000).toLocaleString()}</td>
              <td>{formatSeconds(Number(microseconds) / 1e6)}</td>
              <td class="data">{args.map(shownAsArgument).join(" ")}</td>
              <td>
                {isFromRaftLog(address, name) ? (
                  "Raft log"
                ) : (
                  <>
                    {address && shown(address)}
                    {name && <small>{shown(name)}</small>}
                  </>
                )}
              </td>
            </tr>
          ))}
        </Table>
      )}
      {items.some(([, , , , address, name]) => isFromRaftLog(address, name)) && (
        <p class="muted">
          “Raft log” marks a command of a strict database whose client is not known here, usually
          because the client is on another member. DBSIZE and SCAN 0 can also come from Ringlet
          itself, which runs them to make sure that a member's data is current.
        </p>
      )}
    </Card>
  );
}
