// Clients that stop reading, or vanish without closing their connections.
import { setTimeout as sleep } from "node:timers/promises";
import { unfriendlyBytes } from "../../unfriendly-data.ts";
import { type Network, SECOND_CLIENT_HOST } from "../network.ts";
import { LARGE_KEYS } from "./large-values.ts";
import { type Command, encode, send } from "./raw.ts";

const DOWNLOADS: Command[] = [...LARGE_KEYS, ...LARGE_KEYS].map((key) => ["GET", key]);
const STALLED_READERS = 24;
const STALLED_SUBSCRIBERS = 6;
const FLOOD_CHANNEL = "flood";
const FLOOD_MESSAGE_BYTES = 100_000;
const FLOOD_MS = 25;
/** The time in which the vanishing clients connect and begin their commands. */
const CONNECT_MS = 300;

const times = <Item>(count: number, make: () => Item): Item[] =>
  Array.from({ length: count }, make);

/** Together, these clients ask for more than the member's whole memory budget. Returns the repair. */
export function stallClients(host: string): () => void {
  const stalled = [
    ...times(STALLED_READERS, () => send(host, [...DOWNLOADS, ...DOWNLOADS])),
    ...times(STALLED_SUBSCRIBERS, () => send(host, [["SUBSCRIBE", FLOOD_CHANNEL]])),
  ];
  const publisher = send(host, []).resume();
  const request = encode(["PUBLISH", FLOOD_CHANNEL, unfriendlyBytes(host, FLOOD_MESSAGE_BYTES)]);
  const timer = setInterval(
    () => publisher.writableNeedDrain || publisher.write(request),
    FLOOD_MS,
  );
  return () => {
    clearInterval(timer);
    for (const socket of [publisher, ...stalled]) socket.destroy();
  };
}

/** The clients vanish in a download, an upload, a transaction and while they wait. */
export async function vanishClients(network: Network, host: string) {
  const open = (commands: readonly Command[]) => send(host, commands, SECOND_CLIENT_HOST);
  const upload = encode(["SET", "incomplete", unfriendlyBytes(host, 2_000_000)]);
  const sockets = [
    ...times(2, () => open(DOWNLOADS)),
    ...times(4, () => open([["BRPOP", "empty", "0"]])),
    ...times(4, () => open([["PSUBSCRIBE", "*"]]).resume()),
    ...times(4, () => open([["WATCH", "watched"], ["MULTI"], ["SET", "watched", "1"]])),
    ...times(2, () => {
      const socket = open([]);
      socket.write(upload.subarray(0, upload.length >> 1));
      return socket;
    }),
  ];
  await sleep(CONNECT_MS);
  const repair = await network.drop([{ from: SECOND_CLIENT_HOST }, { to: SECOND_CLIENT_HOST }]);
  for (const socket of sockets) socket.resetAndDestroy();
  return repair;
}
