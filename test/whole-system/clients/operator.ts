// Watches each member as an operator does: with probes, /readyz, the metrics and its memory.
import { readMetrics } from "../cluster.ts";
import type { Answer } from "../history.ts";
import type { Member } from "../member.ts";
import type { Connections } from "./connections.ts";
import { send } from "./raw.ts";

const PROBE_MS = 500;
/** The default of --request-timeout-ms. */
const PROBE_TIMEOUT_MS = 5000;
const READINESS_MS = 500;
const READINESS_TIMEOUT_MS = 2000;
const METRICS_MS = 1000;
/** In a ring, the probes' keys have different executors. */
const PROBE_KEYS = 16;

export function watchMember(connections: Connections, member: Member): void {
  const history = connections.history.members[member.index]!;
  const ask = async (answers: Answer[], request: () => Promise<string | undefined>) => {
    const began = performance.now();
    const text = await request();
    if (connections.isOpen) answers.push({ began, ended: performance.now(), text });
  };
  let count = 0;
  connections.every(PROBE_MS, async () => {
    const began = performance.now();
    const error = await probe(member.host, `probe:${member.index}:${count++ % PROBE_KEYS}`);
    history.probes.push({ began, ended: performance.now(), ...(error !== undefined && { error }) });
  });
  connections.every(READINESS_MS, () =>
    ask(history.readiness, async () => {
      const answer = await member.request("/readyz", READINESS_TIMEOUT_MS);
      return answer?.status === 200 ? "ready" : answer?.text.trim();
    }),
  );
  connections.every(METRICS_MS, () => {
    history.peakMemoryMiB = Math.max(history.peakMemoryMiB, member.peakMemoryMiB());
    void ask(history.verdicts, async () => (await readMetrics(member)).health);
  });
}

/** Writes and reads a key on a new connection. Resolves to the error, if there is one. */
function probe(host: string, key: string): Promise<string | undefined> {
  const socket = send(host, [
    ["SET", key, "1"],
    ["GET", key],
  ]);
  return new Promise((resolve) => {
    const finish = (error?: string) => {
      clearTimeout(timer);
      socket.destroy();
      resolve(error);
    };
    const timer = setTimeout(finish, PROBE_TIMEOUT_MS, "no reply");
    let replies = "";
    socket.on("error", ({ code }: NodeJS.ErrnoException) => finish(code));
    socket.on("close", () => finish("closed"));
    socket.on("data", (bytes) => {
      replies += bytes;
      const error = /^-(.*)\r/m.exec(replies)?.[1];
      if (error !== undefined) finish(error);
      else if (replies === "+OK\r\n+OK\r\n$1\r\n1\r\n") finish();
    });
  });
}
